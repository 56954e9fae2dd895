# frozen_string_literal: true

# Sidekiq clears a large set of jobs that wait for a retry; see `grown`.

require 'benchmark'
require 'sidekiq'
require 'sidekiq/api'
require_relative 'scenario'

Redis.silence_deprecations = true
Sidekiq.redis = Scenario::REDIS.dup
size = Integer(ARGV.last)
due = Time.now.to_f + 3600

def failed_job(number)
  { 'class' => 'MailJob', 'args' => [number], 'queue' => 'default', 'retry' => true, 'jid' => format('%024x', number),
    'retry_count' => 3, 'error_class' => 'Net::OpenTimeout', 'error_message' => 'execution expired' }
end

# A worker adds such an entry for each failure.
(1..size).each_slice(1000) do |numbers|
  entries = numbers.map { |number| [due + number, Sidekiq.dump_json(failed_job(number))] }
  Sidekiq.redis { |redis| redis.zadd('retry', entries) }
end
Sidekiq::ScheduledSet.new.schedule(due, failed_job(0))
Scenario.expect('the retries', Sidekiq::Stats.new.retry_size, size)
Scenario.expect('the last retry', Sidekiq::RetrySet.new.first.args, [size])

Scenario.say('took', Benchmark.realtime { Sidekiq::RetrySet.new.clear }, 'RetrySet#clear')

Scenario.expect('the retries afterwards', Sidekiq::Stats.new.retry_size, 0)
Sidekiq::RetrySet.new.schedule(due, failed_job(size + 1))
Scenario.expect('the retries after a new failure', Sidekiq::RetrySet.new.map(&:args), [[size + 1]])
Scenario.expect('the scheduled jobs', Sidekiq::ScheduledSet.new.size, 1)
Scenario.say('end')
