#!/bin/dash
# /bin/sh in redis.Dockerfile. It runs dash, and lets a stop of the container reach a server that
# the container's script has started. On its own, dash passes no signal on, so every stop would be a
# kill without a last save. The entry point can't do this, because many services replace it.
#
# Bash would replace itself with a last command, but not with one in an `if` or with a redirection.
# Its `echo` also differs, which would change the configuration files that such scripts write.

has_line() {
  printf '%s\n' "$script" | sed '/^\s*#/d' | grep -Eq "$1"
}

quote() {
  printf '%s\0' "$@" | LC_ALL=C sed -z "s/'/'\\\\''/g; s/^/'/; s/\$/'/" | tr '\0' ' '
}

# Prints two quoted words: the script's name, and its text with its options and arguments. Fails if
# dash should run the script unchanged.
stoppable_script() {
  PATH=/usr/bin:/bin
  options='' is_inline=''
  while getopts :acefluvxo: option; do
    case $option in
      c) is_inline=1 ;;
      l) options=". /etc/profile; [ ! -r ~/.profile ] || . ~/.profile; $options" ;;
      o) options="$options set -o $(quote "$OPTARG");" ;;
      [a-z]) options="$options set -$option;" ;;
      *) return 1 ;;
    esac
  done
  shift $((OPTIND - 1))
  [ $# -gt 0 ] || return 1
  if [ -n "$is_inline" ]; then
    script=$1
    shift
    [ $# -gt 0 ] || set -- sh
  else
    [ -f "$1" ] && [ -r "$1" ] && script=$(cat -- "$1") || return 1
  fi

  # With `init: true`, the container's command is a child of process 1. In a pod that shares its
  # processes, it can be recognized only by what it starts.
  case $$:$PPID:$script in
    1:* | $$:1:* | *redis-server* | *valkey-server*) ;;
    *) return 1 ;;
  esac
  # A variable holds at most 128 KiB, and quoting may make the script four times as long.
  [ ${#script} -lt 30000 ] || return 1
  # Such a script takes care of the signal itself.
  ! has_line '(^|[[:space:];&|])(exec\s+[^ 0-9<>]|trap\s.*(TERM|\s15\b))' || return 1

  name=$1
  shift
  [ $# = 0 ] || options="set -- $(quote "$@"); $options"
  # A shell runs a trap only after the current command, so it outlives the server.
  on_stop='trap '\''set -- $?; wait; exit $1'\'' TERM INT; trap : HUP'
  quote "$name" "unset KVNODE_SCRIPT; $on_stop; $options $script"
}

# The subshell keeps these functions from changing the script's environment.
KVNODE_SCRIPT=$(stoppable_script "$@") || exec /bin/dash "$@"
eval "set -- $KVNODE_SCRIPT"
# The script may contain a password, and unlike a command line, a variable is private. With -g, tini
# sends each signal to the shell and all of its commands.
KVNODE_SCRIPT=$2 exec /usr/bin/tini -s -g -- /bin/dash -c 'eval "$KVNODE_SCRIPT"' "$1"
