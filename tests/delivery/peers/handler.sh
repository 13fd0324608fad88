# A feed handler that finishes every message, and appends it to the file that its argument names.
# shellcheck shell=sh
read -r _greeting
while IFS= read -r line; do
    printf '%s\n' "$line" >> "$1"
    id=${line#*'"id":'}
    printf '{"id":%s,"done":true}\n' "${id%%,*}"
done
