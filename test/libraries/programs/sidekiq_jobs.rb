# Sidekiq with its client at one node and its server at another. Prints what it observed as JSON.
# The server loads this file too, for the jobs.
require "json"
require "sidekiq"
require "sidekiq/api"
require "tempfile"

Redis.silence_deprecations = true
Sidekiq.options[:poll_interval_average] = 0.1

class NoteJob
  include Sidekiq::Worker

  def perform(note)
    Sidekiq.redis { |redis| redis.rpush("ran", note) }
  end
end

class FlakyJob < NoteJob
  sidekiq_retry_in { 3600 }

  def perform(note)
    raise "the first attempt fails" if Sidekiq.redis { |redis| redis.incr("attempts") } == 1
    super
  end
end

class HopelessJob
  include Sidekiq::Worker
  sidekiq_options retry: 0

  def perform
    raise "no luck"
  end
end

if Sidekiq.server?
  Sidekiq.redis = { url: ENV.fetch("REDIS_URL"), network_timeout: 60 }
  return
end

server_url, client_url = ARGV.drop(1).map { |url| "#{url}/#{ENV.fetch("DATABASE")}" }
Sidekiq.redis = { url: client_url, network_timeout: 60 }
log = Tempfile.new("sidekiq")
wait_for = lambda do |what, &condition|
  deadline = Time.now + 90
  until (found = condition.call)
    abort "Timed out waiting for #{what}:\n#{File.read(log.path)}" if Time.now > deadline
    sleep 0.05
  end
  found
end
ran = -> { Sidekiq.redis { |redis| redis.lrange("ran", 0, -1) } }

NoteJob.perform_async("Zoë")
NoteJob.perform_bulk([["a"], ["b"], ["c"]])
FlakyJob.perform_async("flaky")
HopelessJob.perform_async
NoteJob.perform_in(3600, "next hour")
delayed = NoteJob.perform_in(3600, "delayed")
seen = { queued: Sidekiq::Queue.new.size, scheduled: Sidekiq::ScheduledSet.new.size }

command = ["sidekiq", "--require", File.expand_path(__FILE__), "--concurrency", "2"]
server = spawn({ "REDIS_URL" => server_url }, *command, %i[out err] => log)
begin
  # Sidekiq adds up to ten seconds to any retry delay, so the test brings both jobs forward.
  failed = wait_for.call("a retry") { Sidekiq::RetrySet.new.first }
  [failed, Sidekiq::ScheduledSet.new.find_job(delayed)].each { |job| job.reschedule(Time.now) }
  wait_for.call("the jobs") { ran.call.size >= 6 && Sidekiq::DeadSet.new.size == 1 }
  wait_for.call("a heartbeat") { Sidekiq::ProcessSet.new.any? }
ensure
  Process.kill("KILL", server)
end

stats = Sidekiq::Stats.new
puts JSON.generate(seen.merge(
  ran: ran.call.map { |note| note.force_encoding("UTF-8") }.sort,
  attempts: Sidekiq.redis { |redis| redis.get("attempts") }.to_i,
  retryError: failed["error_message"],
  dead: Sidekiq::DeadSet.new.map(&:klass),
  left: { queued: stats.enqueued, scheduled: stats.scheduled_size, retries: stats.retry_size }
))
