# frozen_string_literal: true

require 'sidekiq'
require 'sidekiq/api'
require_relative 'scenario'

Redis.silence_deprecations = true

# A job that fails once if its number ends in 2.
class NumberJob
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(number)
    raise 'the first attempt fails' if number % 10 == 2 && Sidekiq.redis { |redis| redis.sadd?('failed', number) }

    Scenario.say('done', number)
  end
end

if Scenario::WORKS
  require 'sidekiq/cli'
  Sidekiq.redis = Scenario::REDIS.dup
  Sidekiq.logger = Logger.new($stderr, level: :warn)
  Sidekiq::CLI.instance.parse(['--require', File.join(__dir__, 'scenario.rb')])
  Sidekiq::CLI.instance.run
else
  Sidekiq.redis = Scenario::REDIS.dup
  Scenario.each_number do |number|
    number % 10 == 1 ? NumberJob.perform_in(1, number) : NumberJob.perform_async(number)
    Sidekiq::Stats.new.workers_size if (number % 25).zero? # What its web page asks.
  end
end
