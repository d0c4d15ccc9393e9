# Rails' Redis cache store at two nodes. Prints what it observed as JSON.
require "json"
require "active_support"
require "active_support/cache"

name, *urls = ARGV
errors = []
# The store hides errors from its caller, and gives up on a reply after a second.
options = {
  error_handler: ->(method:, returning:, exception:) { errors << "#{method}: #{exception}" },
  connect_timeout: 60, read_timeout: 60, write_timeout: 60
}
store = ->(url, **more) { ActiveSupport::Cache.lookup_store(:redis_cache_store, url: url, **options, **more) }
cache, other = urls.map { |url| store.call(url) }
seen = {}

cache.write("user", { "name" => "Zoë" }, expires_in: 600)
seen[:read] = other.read("user")
seen[:fetched] = [cache.fetch("page") { "first" }, other.fetch("page") { "second" }]
seen[:overwritten] = other.write("user", "nobody", unless_exist: true)
# A large value is compressed, and so is not UTF-8.
cache.write("large", "text " * 10_000)
seen[:largeLength] = other.read("large").length
seen[:counted] = [cache.increment("visits", 5, expires_in: 600), other.decrement("visits")]
# write_multi is one MSET, so in a partitioned cluster its keys need a hash tag.
cache.write_multi({ "{cart}a" => 1, "{cart}b" => 2 })
seen[:many] = other.read_multi("{cart}a", "{cart}b", "page", "absent")
cache.delete_matched("{cart}*")
seen[:afterDeleteMatched] = [other.exist?("{cart}a"), other.exist?("page")]

scoped = store.call(urls.first, namespace: name)
scoped.write("page", "scoped")
scoped.clear
seen[:afterScopedClear] = [scoped.read("page"), other.read("page")]
cache.clear
seen[:afterClear] = [other.read("page"), other.read("user"), other.redis.dbsize]
puts JSON.generate(seen.merge(errors: errors))
