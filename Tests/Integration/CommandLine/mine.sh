# Importing conversations, transcripts and notes.

# shows FILTER ARGUMENT…: the jq filter is true for the output of mneme --json ARGUMENT….
shows() { mneme --json "${@:2}" > "$HOME/json" || return; jq -e "$1" "$HOME/json" > /dev/null || { cat "$HOME/json" >&2; return 1; }; }
# chat ID TITLE COUNT [CHANGED]: prints a ChatGPT export with one conversation of COUNT messages of 1.4 KB.
chat() {
    jq -n --arg id "$1" --arg title "$2" --argjson count "$3" --argjson changed "${4:-null}" '[{id: $id, title: $title,
        create_time: 1750000000000, update_time: $changed, current_node: "n\($count - 1)", mapping: ([range($count) |
        {"n\(.)": {parent: "n\(. - 1)", message: {author: {role: "user"}, content: {parts: ["\($id)m\(.) " + "word " * 280]}}}}] | add)}]'
}

test_mine_shows_a_corrected_note_again() {
    printf 'We deploy on Tuesdays.\nNever drop the audit table.\nAda reviews migrations.\n' > rules.md
    has 'add --namespace' mneme mine rules.md
    shows '.warning' correct "$(mneme --json list | jq -r '.memories[0].id')" 'We deploy on Thursdays'
    echo 'Backups run at night.' >> rules.md
    shows '.updated == 1' mine rules.md
    shows '.memories[0] | .superseded_by == null and (.content | contains("Backups"))' recall backups
}

test_mine_again() {
    mneme store -T Help -c 'my own' -n chatgpt-export
    mkdir export
    chat a Help 17 > export/conversations-000.json
    chat b Help 3 > export/conversations-001.json
    echo '{}' > export/user.json
    python3 -m zipfile -c export.zip export
    shows '.created == 4 and .messages_kept == 20 and .expires_at == null and (.other_files | length) == 1' mine export.zip
    shows '[.memories[].title] | sort == ["Help", "Help (2)", "Help (2) (part 2)", "Help (2) (part 3)", "Help (3)"]' list -n chatgpt-export
    shows '.count == 4 and all(.memories[]; .tier == "long" and .expires_at == null)' list -n chatgpt-export --until 2025-06-16
    shows '.unchanged == 4 and .created == 0 and .messages_left_out == {repeated: 20}' mine export/*.json export.zip
    chat a Help 22 1760000000 | shows '.created == 1 and .updated == 1 and .unchanged == 2' mine -
    chat a Help 4 1750000000 | shows '.imported == 0 and .messages_left_out == {outdated: 4}' mine -
    mneme update "$(mneme --json search am0 | jq -r '.results[0].id')" -c 'my edit'
    chat a Help 2 1770000000 | shows '.created == 1 and .archived == 3 and .edited == 1' mine -
    shows '[.memories[].content[:11]] | sort == ["[user]: am0", "[user]: bm0", "my edit", "my own"]' list -n chatgpt-export
    chat b Other 3 | sed s/bm0/other/ | shows '.created == 1 and .updated == 0' mine -
    head -c 300 export.zip > cut.zip
    ends 1 'incomplete or damaged ZIP' mneme mine cut.zip
    ends 1 'no conversation.*expected a Slack export.*looks like chatgpt' mneme mine export -f slack
    ends 1 'no conversation.*expected one of' mneme mine export/user.json
    ends 1 'mneme mine' mneme import export/conversations-001.json

    has 'expire from 20.* --tier long' mneme mine export -n brief -t mid
    shows '.updated == 4 and .expires_at == null' mine export -n brief --tier long
    chat c Short 2 > short.json
    has '2 in conversations that are too short \(1 with .*--min-messages 1' mneme mine short.json --min-messages 3
    mneme mine export -n 'a b' > out 2> err && return 1
    grep -q '20 because of errors' out

    mkdir -p notes/.trash notes/sub
    printf -- '---\r\ntitle: "Backups"\r\ndate: 2024-03-01\r\n---\r\nNightly.\r\n' > notes/a.md
    printf '# Backups\nWeekly.\n' | tee notes/.trash/old.md > notes/sub/b.md
    echo '{ // settings' > notes/settings.json
    ln -s .. notes/sub/up
    shows '.created == 2 and .namespace == "notes"' mine notes
    shows '[.memories[].title] == ["Backups"]' list -n notes --until 2024-03-01
    mv notes moved
    shows '.created == 0 and .imported == 2' mine moved
    echo 'Monthly too.' >> moved/sub/b.md
    shows '.created == 0 and .updated == 1' mine moved/sub/b.md
}

test_mine_slack() {
    mkdir -p above/export/ops
    cd above/export || return
    echo '[{"id":"U1","name":"ada","real_name":"Ada"},{"id":"U2","name":"bo"}]' > users.json
    echo '[{"id":"C1","name":"ops"}]' > channels.json
    echo '{}' > ops/canvas_in_the_conversation.json
    echo '[{"type":"message","username":"pager","text":"","attachments":[{"text":"disk full"}],"ts":"1735800000.1"}]' > ops/2025-01-02.json
    echo '[{"user":"U1","text":"<@U2> &lt;5 &amp;lt; <#C1> <https://x.example/r|runbook>","ts":"1735886400.1"},
        {"user":"U2","text":"done","ts":"1735886460.1","thread_ts":"1735800000.1"}]' > ops/2025-01-03.json
    shows '.created == 2 and .messages_kept == 3' mine ops -f slack
    shows '[.memories[] | .title, .content] | sort == ["#ops 2025-01-02", "#ops 2025-01-03",
        "[Ada, 2025-01-03 06:40 UTC]: @bo <5 &lt; #ops runbook (https://x.example/r)\n[bo, 2025-01-03 06:41 UTC, reply to 2025-01-02 06:40 UTC]: done\n",
        "[pager, 2025-01-02 06:40 UTC]: disk full\n"]' list -n slack-export
    python3 -m zipfile -c ../slack.zip ops ./*.json
    python3 -m zipfile -c ../../outer.zip ../slack.zip
    shows '.unchanged == 2 and .created == 0' mine ..
    shows '.unchanged == 2 and .created == 0' mine ../../outer.zip
    shows '.would_import == 0 and .messages_left_out == {too_short: 3}' mine . --min-messages 4 --dry-run
    ends 1 'no conversation' mneme mine users.json -f slack
}

test_import_sources() {
    many 2 | has '^imported 2 memories' mneme import -
    mneme backup mneme.tar
    ends 1 'is a backup.*mneme restore --from mneme.tar' mneme import mneme.tar
}
