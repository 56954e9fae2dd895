# frozen_string_literal: true

require 'active_support'
require 'active_support/core_ext'
require 'redis'
require_relative 'scenario'

Redis.silence_deprecations = true
# Rails would hide errors, and a lost connection would look like a wrong result.
fail_loudly = ->(exception:, **) { raise exception }
cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, **Scenario::REDIS, db: 2, error_handler: fail_loudly)

Scenario.each_number do |number|
  key = "page:#{number}"
  Scenario.expect('fetch', cache.fetch(key, expires_in: 1.hour) { [number] }, [number])
  Scenario.expect('a second fetch', cache.fetch(key) { [-number] }, [number])
  Scenario.expect('write unless it exists', cache.write(key, 0, unless_exist: true), false)
  cache.write_multi("#{key}:a" => 1, "#{key}:b" => 2)
  Scenario.expect('read_multi', cache.read_multi("#{key}:a", "#{key}:b", 'none').values, [1, 2])
  Scenario.expect('increment', cache.increment("#{key}:n", 5, expires_in: 1.hour) % 5, 0)
  (number % 25).zero? ? cache.delete_matched('page:*') : cache.delete(key)
  Scenario.expect('exist?', cache.exist?(key), false)
  Scenario.say('done', number)
end
