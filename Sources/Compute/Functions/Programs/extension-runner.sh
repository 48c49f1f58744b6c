# shellcheck shell=sh
# Starts the extensions and the runtime. ExtensionRunner.swift describes the arguments and descriptors.
_index=0
while [ "$1" != -- ]; do
  (
    unset _HANDLER AWS_EXECUTION_ENV AWS_LAMBDA_LOG_GROUP_NAME AWS_LAMBDA_LOG_STREAM_NAME AWS_XRAY_CONTEXT_MISSING
    unset LAMBDA_RUNTIME_DIR LAMBDA_TASK_ROOT
    "$1" >&6 2>&6 5<&- 6>&-
    echo "$_index $?" >&5
  ) &
  _index=$((_index + 1))
  shift
done
shift
read -r _command <&5 || exit
"$@" 5<&- 6>&- &
_runtime=$!
exec 2>/dev/null
while read -r _command; do kill -s "$_command" "$_runtime"; done <&5 &
wait "$_runtime"
echo "-1 $?" >&5
wait
