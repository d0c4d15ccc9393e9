#!/bin/sh
# The entry point of redis.Dockerfile. It follows the conventions of the official Redis and Valkey
# images, on which the commands and volumes of existing services depend.
set -eu
# As PID 1, a shell would ignore these until it has started the server.
trap 'exit 143' TERM
trap 'exit 130' INT

# New files are private, unless the operator has chosen a mask.
[ "$(umask)" != 0022 ] || umask 0077

case "${1:--}" in
  -* | *.conf) ;;
  redis-server | valkey-server | redis-stack-server | */redis-server | */valkey-server) shift ;;
  *) exec "$@" ;;
esac

# Each variable holds several words, which must not be taken for patterns.
set -f
# shellcheck disable=SC2086
set -- redis-server "$@" ${REDIS_ARGS:-} ${VALKEY_EXTRA_FLAGS:-}

as_redis="setpriv --reuid redis --regid redis --clear-groups"
# Root without capabilities can't change its user, and runs the server itself.
if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS:-}" ] || ! $as_redis true 2>/dev/null; then
  exec "$@"
fi

if [ -z "${SKIP_FIX_PERMS:-}" ] && [ "$PWD" != / ]; then
  # A read-only mount may refuse. If the server needs that file, it reports the problem.
  find . -xdev ! -user redis -exec chown --no-dereference redis {} + 2>/dev/null || true
fi
exec $as_redis "$@"
