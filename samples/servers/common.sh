# shellcheck shell=sh
# What the samples share: emulated servers, and the scripts of `ssbroker setup print`.

work=$(mktemp -d)
export SSBROKER_EMULATOR_PASSWORD="Sample-$$-password" MasterKeyPassword="Sample-$$-master-key"

# start_servers NAME...: runs one emulator with these servers, each with the database Shop, until the sample ends.
start_servers() {
    options=
    for name in "$@"; do options="$options --server $name"; done
    mkfifo "$work/output"
    # shellcheck disable=SC2086 # Each option is a word.
    ssbroker emulator --listen 127.0.0.1:0 --database Shop $options >"$work/output" &
    emulator=$!
    trap 'kill "$emulator"; rm -r "$work"' EXIT
    for name in "$@"; do
        read -r _ _ address
        echo "Server=${address%:*},${address##*:};Database=Shop;User ID=sa;Password=$SSBROKER_EMULATOR_PASSWORD;TrustServerCertificate=true" >"$work/$name"
    done <"$work/output"
}

# on SERVER ARGUMENT...: runs an ssbroker command there.
on() {
    connection=$(cat "$work/$1")
    shift
    SSBROKER_CONNECTION=$connection ssbroker "$@"
}

# query SERVER SQL: prints the last row of the result.
query() {
    rows=$(echo "$2" | on "$1" setup run -) || return
    [ -z "$rows" ] || echo "$rows" | tail -n 1
}

# set_up SERVER TOPIC OPTION...: prints a script, runs it there, and prints the certificate that it shows, if any.
set_up() {
    server=$1
    shift
    ssbroker setup print "$@" >"$work/script.sql" || return
    on "$server" setup run "$work/script.sql" >"$work/shown" || return
    sed -n '/^0x/p' "$work/shown"
}

# create_endpoint SERVER: also keeps its certificate for `trust`.
create_endpoint() {
    set_up "$1" transport-security --instance "$1" >"$work/$1.certificate"
}

# trust SERVER SERVER: lets the two connect to each other.
trust() {
    export OtherCertificate
    OtherCertificate=$(cat "$work/$2.certificate")
    set_up "$1" transport-trust --peer "$2"
    OtherCertificate=$(cat "$work/$1.certificate")
    set_up "$2" transport-trust --peer "$1"
}

# await_acknowledgements SERVER: waits until its transmission queue is empty, for two minutes at most.
await_acknowledgements() {
    query "$1" "DECLARE @polls int = 0;
        WHILE EXISTS (SELECT 1 FROM sys.transmission_queue)
        BEGIN
            SET @polls += 1;
            IF @polls > 1200 THROW 50000, 'Messages are still pending. Run ssbroker doctor.', 1;
            WAITFOR DELAY '00:00:00.1';
        END;"
}
