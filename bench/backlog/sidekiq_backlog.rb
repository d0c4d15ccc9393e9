# A day with a backlog in Sidekiq. Prints each step as a line of JSON; see step.ts.
# Only its commercial edition can pause a queue.
require "json"
require "sidekiq"
require "sidekiq/api"

BULK = 1000

Redis.silence_deprecations = true
Sidekiq.redis = { url: ARGV.fetch(0) }
$stdout.sync = true

def step(name, expected)
  now = -> { Process.clock_gettime(Process::CLOCK_MONOTONIC, :float_millisecond) }
  started = now.call
  seen = yield
  name = name.gsub(/\d(?=(\d{3})+\b)/, '\0,')
  puts JSON.generate(name: name, ms: now.call - started, seen: seen, expected: expected)
end

def add(count, options = {})
  (1..count).each_slice(BULK).flat_map do |users|
    Sidekiq::Client.push_bulk(options.merge("class" => "MailJob", "args" => users.zip))
  end
end

jobs = Integer(ARGV.fetch(1))
some = jobs / 30
queue = Sidekiq::Queue.new
scheduled = Sidekiq::ScheduledSet.new
ids = job = nil

step("add #{jobs} jobs", jobs) { (ids = add(jobs)) && queue.size }
step("list 100 jobs", 100) { queue.first(100).size }
step("read the statistics", jobs) { Sidekiq::Stats.new.enqueued }
step("find a job", [jobs / 2 + 1]) { (job = queue.find_job(ids[jobs / 2])).args }
step("remove a job", jobs - 1) { job.delete && queue.size }
step("schedule #{some} jobs", some) { (ids = add(some, "at" => Time.now.to_f + 86_400)).size }
step("remove a scheduled job", some - 1) { scheduled.find_job(ids.last).delete && scheduled.size }
step("clear the backlog", 0) { queue.clear && queue.size }
step("clear the scheduled jobs", 0) { scheduled.clear && scheduled.size }
