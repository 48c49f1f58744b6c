# shellcheck shell=sh
# The start of `lambda-python`: a script that is not in the current folder is taken from the function's. SetupPython.swift completes it.
script="$LAMBDA_TASK_ROOT/$1"
if [ ! -e "$1" ] && [ -f "$script" ]; then
  shift
  set -- "$script" "$@"
fi
