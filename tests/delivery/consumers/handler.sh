# The feed handler of the simulation. It behaves like handler.rs and appends "VERDICT LINE" to its output file.
# Arguments: the run's directory, the prefix of the output file.
# shellcheck shell=sh
folder=$1
output=$folder/$2$$

note() { printf '%s %s\n' "$1" "$line" >> "$output"; }
answer() { printf '{"id":%s,%s}\n' "$id" "$1"; }
fail() { note failed; exit 1; }

while IFS= read -r line; do
    case $line in *'<m>'*) ;; *) continue ;; esac
    id=${line#*'"id":'}
    id=${id%%,*}
    words=${line#*'<m>'}
    # shellcheck disable=SC2086 # The body is split into its words.
    set -- ${words%%'</m>'*}
    name=$1 action=$2 reply=$3

    case $name in order-*)
        [ -e "$folder/outage-PlainError" ] && fail
        if [ -e "$folder/outage-RetryAfter" ]; then note waiting; answer '"retry":"30ms"'; continue; fi ;;
    esac
    case $action in
        Slow) sleep 0.05 ;;
        Fail) fail ;;
        FailOnce) [ -e "$folder/failed-$name" ] || { : > "$folder/failed-$name"; fail; } ;;
        Reject) note failed; answer '"dead":"the message is invalid"'; continue ;;
    esac

    note handled
    fields='"done":true'
    [ -n "$reply" ] && fields=$fields',"reply":{"type":"reply","body":{"text":"<m>reply-'${name#order-}" $reply"'</m>"}}'
    case $action in
        End) fields=$fields',"end":true' ;;
        EndWithError) fields=$fields',"end_error":{"code":50,"text":"the handler gives up"}' ;;
    esac
    answer "$fields"
done
