#!/bin/bash
# The compiler launcher: ccache, so that a second clone hits what the first compiled. Paths of the build folder are
# made relative. A precompiled header names its clone, so it is made anew in each, and a sum of what went into it (all
# headers and the compiler) stands for it in the hash (ccache's pch_external_checksum).
# Usage: ccache.sh SOURCE_DIR compiler argument...; the build folder is the working directory.
# Huge pages for the compiler's heap save most of its page faults.
export GLIBC_TUNABLES=${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1}
source_dir=$1
shift
output=
for argument; do
  case $argument in *.pch) output=$argument ;; esac
done
if [[ " $* " == *" -o $output "* && -n $output ]]; then
  "$@" || exit
  # libstdc++ reads a header of the sanitizers where their package is installed; the code is the same without it.
  { tr -s ' \\' '\n' <"$output.d" | grep '^/' | grep -v -e "^$PWD/" -e /include/sanitizer/ | xargs cat "${output%.pch}"
    "$1" --version; } | sha256sum >"$output.sum"
  exit
fi
# Profiles and ThinLTO name a file-local function after its source's path, which must be the same in every clone.
source_file=${!#}
if [[ " $* " =~ \ -fprofile-(generate|use) && $source_file != "$PWD"/* ]]; then
  up=$(realpath --relative-to=. "$source_dir")
  set -- "${@:1:$#-1}" "$up${source_file#"$source_dir"}" "-ffile-prefix-map=$up/="
fi
export CCACHE_BASEDIR=$source_dir CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=pch_defines,time_macros
# The compiler names the headers that it has read, so a miss needs no separate run of the preprocessor.
export CCACHE_DEPEND=1
exec ccache "${@/#"$PWD/"/}"
