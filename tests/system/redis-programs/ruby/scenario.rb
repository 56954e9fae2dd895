# frozen_string_literal: true

# What the Ruby programs share; see trial.py.
module Scenario
  PORTS = ENV.fetch('PORTS').split(',').map(&:to_i)
  PASSWORD = { password: ENV.fetch('SECRET') }.reject { |_, secret| secret.empty? }
  SENTINELS = PORTS.map { |port| { host: '127.0.0.1', port: port, **PASSWORD } }
  ADDRESS = PORTS.one? ? { url: "redis://127.0.0.1:#{PORTS.first}" } : { url: 'redis://varve', sentinels: SENTINELS }
  REDIS = ADDRESS.merge(PASSWORD)
  WORKS = ARGV.last == 'work'

  module_function

  def say(*words)
    $stdout.syswrite("#{words.join(' ')}\n")
  end

  def expect(what, found, wanted)
    say('wrong', "#{what}: #{found.inspect}, not #{wanted.inspect}") unless found == wanted
  end

  def each_number(&step)
    say('ready')
    $stdin.each_line { |line| attempt(line.to_i, step) }
    say('end')
  end

  def attempt(number, step)
    step.call(number)
    say('accepted', number)
  rescue StandardError => e
    warn(e.full_message)
    say('refused', number)
    sleep(0.1)
  end
end
