# Sidekiq with its default settings. As a program, this file is the producer. It mirrors application.py.

require "sidekiq"

# Sidekiq 6.4 would log a warning of redis-rb 4.8 for each job.
Redis.silence_deprecations = true

sentinels = ENV.fetch("SENTINELS", "").split.map do |address|
  host, port = address.split(":")
  { host: host, port: Integer(port) }
end
Sidekiq.redis = ENV.key?("STORE_URL") ? { url: ENV["STORE_URL"] } : { url: "redis://mymaster", sentinels: sentinels }

def record(event, number, detail = "")
  now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
  File.write(ENV.fetch("RECORDS"), "#{event} #{number} #{now} #{detail.split.join(" ")}\n", mode: "a")
end

class BenchJob
  include Sidekiq::Worker

  def perform(number)
    record("ran", number)
  end
end

unless Sidekiq.server?
  (0...ENV["BACKLOG"]&.to_i).each do |number|
    begin
      BenchJob.perform_async(number)
    rescue StandardError => error
      record("failed", number, "#{error.class}: #{error.message}")
    else
      record("added", number)
    end
    sleep Float(ENV.fetch("INTERVAL_S"))
  end
end
