#!/bin/sh
# Usage: docker-entrypoint.sh [run] [flags of rqlited] | <another command>
#
# Starts rqlited as the environment says, with further flags, or runs another command as it is.
# docs/operations/install.md lists the variables.
set -eu

# is_given FLAG [ARGUMENT...]: whether an argument begins with the flag.
is_given() {
  flag=$1
  shift
  for argument; do
    case $argument in "$flag"*) return 0 ;; esac
  done
  return 1
}

refuse() {
  echo "$1"
  exit 1
}

refuse_extension() {
  echo "SQLite extension $1 does not exist"
  present=
  for archive in /opt/extensions/*.zip; do
    name=${archive##*/}
    [ ! -e "$archive" ] || present="$present ${name%.zip}"
  done
  echo "This image has:${present:- none}. Unlike rqlite's, it does not include sqliteai-vector."
  refuse "To add an extension, mount its archive at /opt/extensions/$1.zip"
}

# A headless service of Kubernetes knows the names of its pods only after some seconds.
delay=${START_DELAY:-${KUBERNETES_SERVICE_HOST:+5}}
[ -z "$delay" ] || sleep "$delay"

if is_given -extensions-path "$@"; then
  [ -z "${SQLITE_EXTENSIONS:-}" ] ||
    refuse "Setting both -extensions-path and SQLITE_EXTENSIONS is not allowed"
  [ -z "${CUSTOM_SQLITE_EXTENSIONS_PATH:-}" ] ||
    refuse "Setting both -extensions-path and CUSTOM_SQLITE_EXTENSIONS_PATH is not allowed"
fi
extensions=
# Separated by commas or by blanks.
for key in $(echo "${SQLITE_EXTENSIONS:-}" | tr ',' ' '); do
  [ -e "/opt/extensions/$key.zip" ] || refuse_extension "$key"
  extensions=${extensions:+$extensions,}/opt/extensions/$key.zip
done
if [ -n "${CUSTOM_SQLITE_EXTENSIONS_PATH:-}" ]; then
  extensions=${extensions:+$extensions,}$CUSTOM_SQLITE_EXTENSIONS_PATH
fi

case ${1:-run} in
  run) [ $# = 0 ] || shift ;;
  -*) ;;
  *) exec "$@" ;;
esac

# is_open FLAG VARIABLE [ARGUMENT...]: whether no argument sets the flag, and no variable that rqlited
# reads itself, unless VARIABLE, which counts before that one, has a value.
is_open() {
  flag=$1
  variable=$2
  own=RQLITED_$variable
  shift 2
  ! is_given "$flag" "$@" || return 1
  eval "[ -n \"\${$variable:-}\" ] || [ -z \"\${$own:-}\" ]"
}

# bound_port FLAG VARIABLE DEFAULT [ARGUMENT...]: the port of the address that rqlited will listen at.
bound_port() {
  flag=$1
  default=$3
  eval "address=\${$2:-\${RQLITED_$2:-}}"
  shift 3
  previous=
  for argument; do
    case $previous,$argument in "$flag",* | *,"$flag"=*) address=$argument ;; esac
    previous=$argument
  done
  case ${address##*:} in '' | *[!0-9]*) echo "$default" ;; *) echo "${address##*:}" ;; esac
}

raft_port=$(bound_port -raft-addr RAFT_ADDR 4002 "$@")
http_port=$(bound_port -http-addr HTTP_ADDR 4001 "$@")
name=$(hostname)
full_name=$(hostname -f 2>/dev/null) || full_name=$name
if is_open -node-id NODE_ID "$@"; then
  set -- "-node-id=${NODE_ID:-$name}" "$@"
fi
if is_open -raft-adv-addr RAFT_ADV_ADDR "$@"; then
  set -- "-raft-adv-addr=${RAFT_ADV_ADDR:-$full_name:$raft_port}" "$@"
fi
if is_open -raft-addr RAFT_ADDR "$@"; then
  set -- "-raft-addr=${RAFT_ADDR:-0.0.0.0:4002}" "$@"
fi
if is_open -http-adv-addr HTTP_ADV_ADDR "$@"; then
  set -- "-http-adv-addr=${HTTP_ADV_ADDR:-$full_name:$http_port}" "$@"
fi
if is_open -http-addr HTTP_ADDR "$@"; then
  set -- "-http-addr=${HTTP_ADDR:-0.0.0.0:4001}" "$@"
fi
if [ -n "${ENABLE_FK:-}" ] && ! is_given -fk "$@"; then
  # Any other text turns the checks on, as in rqlite's image.
  case $ENABLE_FK in
    0 | [Ff] | [Ff][Aa][Ll][Ss][Ee] | [Nn] | [Nn][Oo] | [Oo][Ff][Ff]) set -- -fk=false "$@" ;;
    *) set -- -fk "$@" ;;
  esac
fi
if [ -n "$extensions" ]; then
  set -- "-extensions-path=$extensions" "$@"
fi
exec rqlited "$@" "${DATA_DIR:-/rqlite/file/data}"
