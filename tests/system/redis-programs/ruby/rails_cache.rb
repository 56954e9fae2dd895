# frozen_string_literal: true

require 'active_support'
require 'active_support/core_ext'
require 'redis'
require_relative 'scenario'

Redis.silence_deprecations = true
# Rails hides errors, even those that its handler raises. A lost connection would then look like a wrong result.
fail_loudly = ->(exception:, **) { throw :failed, exception }
cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, **Scenario::REDIS, db: 2, error_handler: fail_loudly)

round = lambda do |number|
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

Scenario.each_number do |number|
  error = catch(:failed) { round.call(number) && nil }
  raise error if error
end
