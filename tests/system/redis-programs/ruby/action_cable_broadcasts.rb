# frozen_string_literal: true

require 'active_support'
require 'active_support/core_ext'
require 'action_cable'
require 'logger'
require_relative 'scenario'

server = ActionCable::Server::Base.new(config: ActionCable::Server::Configuration.new)
server.config.logger = Logger.new($stderr, level: :warn)
server.config.cable = { adapter: 'redis', **Scenario::REDIS }.with_indifferent_access
redis = Redis.new(**Scenario::REDIS) if server.pubsub

if Scenario::WORKS
  server.pubsub.subscribe('room', ->(message) { Scenario.say('done', message) })
  sleep
else
  sleep(0.1) until redis.pubsub(:numsub, 'room').last.positive?
  Scenario.each_number { |number| server.broadcast('room', number) }
end
