#!/bin/sh
# The entry point of redis.Dockerfile. It follows the conventions of the official Redis and Valkey
# images, on which the commands and volumes of existing services depend.
set -eu
# As PID 1, a shell would ignore these until it has started the server.
trap 'exit 143' TERM
trap 'exit 130' INT

# New files are private, unless the operator has chosen a mask.
[ "$(umask)" != 0022 ] || umask 0077

# On a new volume, the server's name decides whether it writes the files of Redis or of Valkey.
server=redis-server
case "${1:--}" in
  -* | *.conf) ;;
  redis-server | redis-stack-server | */redis-server) shift ;;
  valkey-server | */valkey-server) server=valkey-server && shift ;;
  *) exec "$@" ;;
esac

# Each variable holds several words, which must not be taken for patterns.
set -f
# shellcheck disable=SC2086
set -- "$@" ${REDIS_ARGS:-} ${VALKEY_EXTRA_FLAGS:-}
set +f

as_redis="setpriv --reuid redis --regid redis --clear-groups --no-new-privs"
# Root without capabilities can't change its user, and runs the server itself.
if [ "$(id -u)" != 0 ] || [ -n "${SKIP_DROP_PRIVS:-}" ] || ! $as_redis true 2>/dev/null; then
  exec "$server" "$@"
fi
[ -z "${SKIP_FIX_PERMS:-}" ] || exec $as_redis "$server" "$@"

# The rest gives the user redis access to the files that the configuration names. A step that fails,
# as on a read-only mount, is skipped: if the server needs that file, it reports the problem.
set +e
NEWLINE='
'
volume=$(pwd -P)
dir=$volume dbfilename=dump.rdb appenddirname=appendonlydir appendfilename=appendonly.aof
logfile='' pidfile='' unixsocket='' aclfile='' tls_cert_file='' tls_key_file='' tls_ca_cert_file=''
# It is empty once a file that the server could have changed has been read.
is_trusted=1
copies=''

in_dir() {
  case $1 in
    /*) printf %s "$1" ;;
    *) printf %s "$dir/$1" ;;
  esac
}

is_in_volume() {
  case $(realpath -m -- "$1")/ in
    "$volume"/*) ;;
    *) return 1 ;;
  esac
}

# A server that was broken into must not gain other files at its next start, by naming them in its
# configuration or by leaving a link in the volume.
may_grant() {
  is_in_volume "$1" || { [ -n "$is_trusted" ] && [ "${1#"$volume"/}" = "$1" ]; }
}

is_private() {
  ! $as_redis test -r "$1"
}

# Stores the input in memory as the copy of file $1, and sets `copy` to its path. A change of the
# file's owner would fail on a read-only mount, and would lock out the others who use it.
store_copy() {
  [ -n "$copies" ] || copies=$($as_redis mktemp -d /dev/shm/kvnode-XXXXXX) || return
  copy=$copies$(realpath -ms -- "$1")
  $as_redis mkdir -p "${copy%/*}" && $as_redis tee "$copy" >/dev/null
}

note_directive() {
  case $1 in
    dir) dir=$(in_dir "$2") ;;
    dbfilename | appenddirname | appendfilename) eval "$1=\${2##*/}" ;;
    logfile | pidfile | unixsocket | aclfile) eval "$1=\$2" ;;
    tls-cert-file) tls_cert_file=$2 ;;
    tls-key-file) tls_key_file=$2 ;;
    tls-ca-cert-file) tls_ca_cert_file=$2 ;;
  esac
}

# Sets `name` and `value` from a line. The server checks the syntax, so this needs to get only
# paths right.
split_directive() {
  read -r name value <<END
$1
END
  case $name in *[A-Z]*) name=$(printf %s "$name" | tr '[:upper:]' '[:lower:]') ;; esac
  value=${value#[\"\']}
  value=${value%[\"\']}
}

# Notes the directives of the files that match $1, and appends them to `text` with their includes.
# $2 lists the files that are being read. The server reports a loop or a missing file.
read_files() {
  local file line
  IFS=''
  for file in $1; do
    unset IFS
    if [ ! -f "$file" ] || [ ! -r "$file" ] || [ "${2#*"<$file>"}" != "$2" ] ||
      { is_private "$file" && ! may_grant "$file"; }; then
      text="${text}include '$file'$NEWLINE"
      continue
    fi
    ! is_private "$file" || needs_copy=1
    if is_in_volume "$file" || $as_redis test -w "$file" -o -O "$file"; then is_trusted=''; fi
    while IFS='' read -r line; do
      name=''
      [ -z "$line" ] || split_directive "$line"
      if [ "$name" = include ]; then
        read_files "$(in_dir "$value")" "$2<$file>"
      else
        note_directive "$name" "${value:-}"
        text=$text$line$NEWLINE
      fi
    done <<END
$(LC_ALL=C sed 's/^\xef\xbb\xbf//; s/\r*$//; s/\r/\n/g; s/^\s*#[^\n]*//' "$file")
END
  done
}

# Reads a configuration file. Succeeds if the server must read `copy` in its place.
copy_config() {
  text='' needs_copy=''
  read_files "$(in_dir "$1")" ''
  [ -n "$needs_copy" ] && store_copy "$1" <<END
$text
END
}

# Takes over files and directories with their contents. It follows no link.
take() {
  find "$@" -xdev ! -type l ! -perm -u+rw -exec chmod u+rwX {} +
  find "$@" -xdev ! -user redis -exec chown --no-dereference redis {} +
} 2>/dev/null

# Takes over a directory without its contents, if the test $2 fails on it for the user redis.
take_directory() {
  [ -d "$1" ] && [ ! "$1" -ef / ] || return
  if is_in_volume "$1/.."; then take_directory "$1/.." -x; fi
  $as_redis test -x "$1" -a "$2" "$1" || take "$1/." -maxdepth 0
}

take_data() {
  if may_grant "$1"; then take_directory "$1" -w; fi
  $as_redis test -w "$1" || return
  take "$1"/kvnode* "$1"/temp-kvnode*
  for name in "$dbfilename" "$appenddirname" "$appendfilename"; do
    case $name in '' | . | ..) ;; *) take "$1/$name" ;; esac
  done
}

# The first argument is a configuration file, unless it is an option.
option=include
for argument; do
  shift
  case $argument in
    --*' '*)
      split_directive "${argument#--}"
      note_directive "$name" "$value"
      if [ "$name" = include ] && copy_config "$value"; then argument="--include '$copy'"; fi
      option=''
      ;;
    --*) split_directive "${argument#--}" && option=$name ;;
    *)
      note_directive "$option" "$argument"
      if [ "$option" = include ] && copy_config "$argument"; then argument=$copy; fi
      option=''
      ;;
  esac
  set -- "$@" "$argument"
done

take_data "$dir"
[ -z "${KVNODE_DATA_DIR:-}" ] || take_data "$KVNODE_DATA_DIR"
for file in "$logfile" "$pidfile" "$unixsocket" "${KVNODE_DATA_DIR:-}"; do
  [ -n "$file" ] && file=$(in_dir "$file") && is_in_volume "${file%/*}/" || continue
  take_directory "${file%/*}" -w
  take "$file" -maxdepth 0
done

# Succeeds if the server must read `copy` in place of this file.
copy_secret() {
  [ -f "$1" ] && [ -r "$1" ] && is_private "$1" && may_grant "$1" && store_copy "$1" <"$1"
}

for pair in "aclfile=$aclfile" "tls-cert-file=$tls_cert_file" "tls-key-file=$tls_key_file" \
  "tls-ca-cert-file=$tls_ca_cert_file"; do
  if copy_secret "$(in_dir "${pair#*=}")"; then set -- "$@" "--${pair%%=*}" "$copy"; fi
done

# The server rereads these files when they change, and a copy would keep a revoked token valid.
for name in TOKENS_FILE PEER_SECRET_FILE TLS_CERT TLS_KEY TLS_CA TLS_CLIENT_CA; do
  eval "file=\${KVNODE_$name:-}"
  [ -f "$file" ] && is_in_volume "$file" && is_private "$file" || continue
  file=$(realpath -- "$file")
  take_directory "${file%/*}" -x
  take "$file"
done

exec $as_redis "$server" "$@"
