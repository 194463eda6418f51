# Sourced by the shell tools: where things live, how they speak, how they install what is missing.

set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cache=${XDG_CACHE_HOME:-$HOME/.cache}/tripod
PATH=$PATH:/usr/sbin:/sbin # mke2fs and depmod need no root, but Debian has them on root's PATH alone

say() { printf '%s\n' "$*" >&2; }
die() { say "$(basename "$0"): $*"; exit 1; }

# shell_help ARGUMENT...: with -h or --help among them, prints the comment at the top of the tool and exits.
shell_help() {
  [[ " $* " =~ \ (-h|--help)\  ]] || return 0
  exec sed -n '1d; /^# shellcheck/q; /^#/!q; s/^# //p' "$0"
}

# python_help NAME ARGUMENT...: the same with the help of lib/NAME_command.py, where Python is installed.
python_help() {
  local program=$root/tools/lib/$1_command.py
  shift
  [[ " $* " =~ \ (-h|--help)\  ]] || return 0
  if [ -f "$program" ] && command -v python3 >/dev/null; then exec python3 -B "$program" "$@"; fi
  shell_help --help
}

# as_root COMMAND...: through sudo, unless this is root. sudo would drop the proxy settings.
as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    env "$@"
    return
  fi
  local name settings=()
  for name in http_proxy https_proxy no_proxy; do
    [ -z "${!name:-}" ] || settings+=("$name=${!name}")
  done
  sudo env "${settings[@]}" "$@"
}

# install_packages PACKAGE...: installs the ones that are missing, refreshing apt's lists at most once and
# only then. It names them before sudo asks for a password.
install_packages() {
  local missing=() package installed
  installed=" $(dpkg-query -W -f '${db:Status-Status}:${Package} ' "$@" 2>/dev/null || true)"
  for package; do
    [[ $installed == *" installed:$package "* ]] || missing+=("$package")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  if [ "$(id -u)" -eq 0 ]; then
    say "installing ${missing[*]}"
  else
    local advice="run as root: apt-get update && apt-get install ${missing[*]}"
    command -v sudo >/dev/null || die "packages are missing, and so is sudo; $advice"
    say "installing with sudo apt-get: ${missing[*]}"
    sudo true || die "sudo refused; $advice"
  fi
  local log
  log=$(mktemp)
  {
    [ -n "${apt_lists_are_fresh:-}" ] || as_root apt-get update -qq
    apt_lists_are_fresh=yes
    as_root DEBIAN_FRONTEND=noninteractive apt-get install -qq -y -o DPkg::Lock::Timeout=600 \
      --no-install-recommends "${missing[@]}"
  } >"$log" 2>&1 </dev/null || { tail -20 "$log" >&2; rm -f "$log"; die "apt-get failed"; }
  rm -f "$log"
}

# with_lock NAME COMMAND...: one at a time on this machine.
with_lock() {
  local name=$1
  shift
  mkdir -p "$cache"
  (
    flock 9
    "$@" 9>&-
  ) 9>"$cache/$name.lock"
}

# offered_packages PREFIX: the names that apt can install and that begin with PREFIX.
offered_packages() {
  # A fresh container has no package lists.
  [ -n "$(apt-cache pkgnames clang-)" ] || as_root apt-get update -qq >&2 </dev/null
  apt-cache pkgnames "$1"
}

# llvm_version: the lowest version from 19 on that is installed with its linker and tools, or else that apt offers.
llvm_version() {
  local version
  for version in {19..60}; do
    if type "clang-$version" "ld.lld-$version" "llvm-ar-$version" >/dev/null 2>&1; then
      echo "$version"
      return
    fi
  done
  version=$(offered_packages clang- | sed -n 's/^clang-\([0-9]*\)$/\1/p' | sort -n | awk '$1 >= 19 && !found++')
  echo "${version:-19}"
}
