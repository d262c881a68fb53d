# The command line under the name mneme: help, completion, suggestions, unquoted text and short ids.
# shellcheck disable=SC2154  # `run` sources this file, and sets here, root and url.

test_mneme_help() {
    is $'MEMORY SUBCOMMANDS:\nDEVELOPER SUBCOMMANDS:' sed -n "1p;\$p" <(mneme commands | grep 'SUBCOMMANDS:$')
    is '' grep_or_nothing '^ {20}' <(mneme commands)
    is 12 grep -cE '^  [a-z]+  +[A-Z]' <(mneme --help)
    is '' sed -n "24,\$p; /.\{81\}/p" <(mneme --help)
    has '^  -T, --title <title> +New title' mneme update --help
    has '^  --older-than-days ' mneme help archive purge
    has '^  --endpoints ' mneme --json pending list -h
    is "$(mneme --version)" mneme gc --version
    SOURCE_DATE_EPOCH=0 "$here/../../../packaging/manual" "$root/bin/mneme" man
    has 'older\\-than\\-days' cat man/mneme-archive-purge.1
    for shell in bash zsh fish; do has 'older-than-days' mneme completions $shell; done
    ends 2 csh mneme completions csh
    # Every command that ai-memory has, except auto-consolidate and man, is a command of mneme too.
    is $'auto-consolidate\nman' comm -23 <(ai-memory --help | grep -oP '^  \K[a-z][a-z-]+' | sort) <(mneme commands | grep -oP '^  \K[a-z-]+' | sort)
}

grep_or_nothing() { grep -E "$@" || [ $? = 1 ]; }

test_mneme_reference_pages_are_current() {
    "$here/../../../scripts/cli-reference" --check "$root/bin/mneme"
}

test_mneme_usage_errors() {
    ends 2 "did you mean 'mneme recall'\?" mneme recal deploy
    ends 2 "did you mean .*'mneme cluster status'" mneme status
    ends 2 "did you mean 'mneme remember'\?" mneme add tea
    ends 2 "Unknown option '--tags'" mneme remember tea --tags ops
    ends 2 "Unknown option '--label'" mneme store tea --label ops
    ends 2 "did you mean 'mneme cluster status'\?" mneme --json cluster stats
    ends 2 "did you mean 'mneme mcp install'\?" mneme mcp instal --client claude
    ends 2 "did you mean 'list'\?" mneme archive lst
    ends 2 "^Error: unrecognized subcommand 'xyzzy'$" mneme xyzzy
    ends 2 "^Error: unrecognized subcommand 'rm'$" mneme rm x
    ends 2 '^Usage: mneme link <source-id> <target-id>' mneme link one
    ends 2 'a subcommand is required: list, show, approve, reject' mneme pending
    ends 2 'give the text to store' mneme store -T title
    ends 2 "unexpected argument 'day'" mneme store -T Deploy day -c Tuesday
    ends 2 'Missing expected argument' mneme recall
    has '^\{"models":' mneme --json model list
    has '^\{"models":' mneme model --json list
}

test_mneme_shows_related_and_later_facts() {
    id=$(mneme remember -n git 'Default branch is main' | cut -d' ' -f2)
    mneme remember -n git 'Default branch is now trunk' 2> related
    has "^${id:0:8} " cat related
    python3 -c 'import pty; pty.spawn(["mneme", "recall", "branch main"])' > shown
    has "^${id:0:8}  [0-9-]{10}  .git." cat shown
    [ "$(grep -o 'trunk\|main\|score' shown | xargs)" = 'main trunk' ]
    has 'score=' mneme recall branch
    mneme remember -n git/fork 'Default branch is next' 2> related
    has 'for every project' cat related
}

test_mneme_shows_the_current_text() {
    id=$(mneme remember -n ops 'The cache is Redis 6' | cut -d' ' -f2)
    mneme update "$id" -c 'The cache is Valkey 8' > shown
    { mneme search Valkey; mneme list; mneme recall cache; } >> shown
    python3 -c 'import pty; pty.spawn(["mneme", "search", "cache"])' > terminal
    has '^  The cache is Valkey 8' cat terminal
    has '"title":"The cache is Valkey 8"' mneme list --json
    { mneme forget "$id" --dry-run; mneme forget "$id"; mneme archive list; } >> shown
    is '' grep_or_nothing Redis shown terminal
    ends 2 'put -c before' mneme update "$id" 'new text'
    ends 0 "in the namespace 'opps'" mneme list -n opps
}

test_mneme_says_which_text_is_current() {
    old=$(mneme store -n home -T Address 'Elm Street' | cut -d' ' -f2)
    for removal in 'delete ID' 'erase --yes ID'; do
        id=$(mneme correct --json "$old" 'Oak Lane' | jq -r .id)
        read -ra words <<< "${removal/ID/${id:0:8}}"
        mneme "${words[@]}" 2> notes
        has "^warning: .*$old is current again" cat notes
    done
    id=$(mneme correct --json "$old" 'Ash Road' | jq -r .id)
    mneme delete "$id"
    mneme revert "$id" 2> notes
    has "^warning: .*$old is outdated" cat notes
    mneme store -n home -T Address 'Elm Street' 2> notes
    has "^warning: .*$id is outdated" cat notes
    mneme store -n home -T 'Address of the office' 'Main Street' 2> notes
    is '' grep_or_nothing warning notes
}

test_mneme_pins_and_forgets_by_id() {
    id=$(mneme remember --pin 'Answer briefly' | cut -d' ' -f2)
    has 'p=10' mneme list
    ends 2 'cannot be used with' mneme forget "$id" -n other
    ends 1 'use --pattern' mneme forget briefly
    ends 1 'too short' mneme forget "${id:0:1}"
    ends 2 'unexpected argument' ai-memory forget "$id"
    has "^forgot: $id" mneme forget "${id:0:8}"
    mneme archive restore "$id"
}

test_mneme_remember_and_the_notes_of_store() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    has '^remembered: .* \(ns=notes\)$' mneme remember -n notes 'We deploy on Tuesdays'
    echo 'We deploy on Tuesdays' | has '^already remembered: ' mneme remember -n notes -
    holds '[.memories[] | [.tier, .expires_at]] == [["long", null]]' list -n notes
    # A word that every memory contains still scores as a hit.
    mneme remember -n notes 'We deploy after the tests pass'
    holds '.memories[0].score > 0.5' recall -n notes deploy
    id=$(mneme remember -n ports 'The SSH port is 22' | cut -d' ' -f2)
    has '^corrected: .* \(ns=ports\)$' mneme correct "${id:0:8}" 'We moved sshd to 49222'
    holds '.memories[0].content == "We moved sshd to 49222"' recall -n ports 'SSH port'
    ends 1 'superseded' mneme correct "$id" 'We moved sshd to 2222'
    ends 2 'put a text of several words in quotes' mneme remember run head -n 5 file
    ends 2 'put -- before a text that starts with a dash' mneme remember '--force is banned'

    id=$(mneme store -T day -c Monday --tier mid 2> said | cut -d' ' -f2)
    has "^note: this memory expires at .*'mneme promote $id'" cat said
    mneme store -T day -c Friday --tier long 2> said
    is "note: this replaced another text with the same title; 'mneme revert $id' brings it back" cat said
    mneme revert "$id"
    has Monday mneme get "$id"
    mneme store -T day -c Monday --tier long 2> said
    is '' cat said
}

test_mneme_unquoted_text() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    mneme store 'We deploy on Tuesdays'
    mneme store 'We deploy on Tuesdays'
    ends 2 'put a text of several words in quotes' mneme store run head -n 5 file
    holds '[.memories[] | [.title, .content]] == [["We deploy on Tuesdays", "We deploy on Tuesdays"]]' list
    has '^1 memory\(ies\) recalled' mneme recall when 'do' we deploy
    has '^1 result' mneme search deploy --limit 5 tuesdays
    ends 0 '^no results for: deploy fridays$' mneme search deploy fridays

    # Texts with the same beginning, and a text that equals another memory's title, all stay separate.
    long=$(printf 'wörd %.0s' {1..200})
    for text in "$long one" "$long two" "$long one" $'a\nb' 'a b'; do mneme store -n same "$text"; done
    mneme store -n same -T Lunch -c 'at noon'
    echo -n Lunch | mneme store -n same -
    holds '.count == 6 and any(.memories[]; .title == "Lunch" and .content == "at noon")' list -n same
    ends 1 'content cannot be empty' mneme store ' '

    # Storing a text again does not overwrite an edit of its memory.
    mneme update "$(mneme store -n edit $'a\nb' | cut -d' ' -f2)" -c edited
    for _ in 1 2; do mneme store -n edit $'a\nb'; done
    holds '[.memories[].content] | sort == ["a\nb", "edited"]' list -n edit

    id=$(mneme store x | cut -d' ' -f2)
    for title in -dash -- --help ---; do is "updated: $id [$title]" mneme update "$id" -T "$title" -p7 -n=other; done
}

test_mneme_short_ids() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    a=$(put a 1) b=$(put b 2)
    is "linked: $a --[related_to]--> $b" mneme link "${a:0:8}" "${b:0:8}"
    ends 1 'not found' ai-memory link "${a:0:8}" "${b:0:8}"
    is "resolved: $a supersedes $b" mneme resolve "${a:0:8}" "${b:0:8}"
    has '^consolidated 2 ' mneme consolidate "${a:0:8},${b:0:8}" -T both -s summary
    ends 1 '^not found in archive' ai-memory archive restore "${a:0:8}"
    is "restored: ${a:0:8}" mneme archive restore "${a:0:8}"
    echo "rm ${a:0:8}" | has '^  deleted$' mneme shell
    has "$a" mneme audit --id "${a:0:8}"

    api namespaces/held/standard -d '{"governance":{"write":"approve","delete":"owner","approver":"human"}}'
    first=$(mneme --json store -n held one | jq -r .pending_id) second=$(mneme --json store -n held two | jq -r .pending_id)
    is "approved + executed: $first (by ada)" mneme --agent-id ada pending approve "${first:0:8}"
    is "rejected: $second (by ada)" mneme pending --agent-id ada reject "${second:0:8}"
    held=$(mneme --agent-id ada --json store -n held -T Rule -c old | jq -r .pending_id)
    held=$(mneme --agent-id bo --json pending approve "$held" | jq -r .memory_id)
    has '^update queued for approval: pending_id=' mneme --agent-id ada update "$held" -c new
    has 'action=update by=ada .* Rule: new$' mneme pending list
    second=$(mneme --json pending list | jq -r '.pending[0].id')
    for text in old new; do has "^  \\| $text$" mneme pending show "${second:0:8}"; done

    mneme export | jq '.links = [] | .memories = [.memories[0] + (("note-1", "note-10", "note-2") | {id: ., title: ., namespace: "notes"})]' > notes.json
    mneme import notes.json
    ends 1 'too short' mneme link note note-2
    for program in mneme ai-memory; do ends 1 '^note-10$' $program get note; done
    mneme forget -n notes
    ends 1 "ambiguous ID prefix 'note': 3 matches" mneme archive restore note
    is 'restored: note-1' mneme archive restore note-1
    ends 1 '^not found in archive: note-1$' mneme archive restore note-1
}

test_mneme_dry_runs() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    put approved 1 -n notes
    id=$(put 'not approved' 2 -n notes)
    named=$'\n'"  [${id:0:8}] not approved (ns=notes)"
    is "would forget 1 memories$named" mneme forget -p 'not approved' --dry-run
    is 'forgot 1 memories' mneme forget -p 'not approved'
    is "would purge 1 archived memories$named" mneme archive purge --dry-run
    is 'would purge 0 archived memories' mneme archive purge --dry-run --older-than-days 1
    is 'purged 1 archived memories' mneme archive purge
}

test_mneme_cut_lists() {
    serve ai-memory.db
    export MNEME_ENDPOINTS=$url
    api namespaces/held/standard -d '{"governance":{"write":"approve"}}'
    for namespace in live old held; do for title in a b; do put $title word -n $namespace; done; done
    mneme forget -n old
    for line in {mneme,ai-memory}' '{'list -n live','search word','archive list','pending list'}; do
        read -ra words <<< "$line"
        has '"count":1' "${words[@]}" --limit 1 --json
        "${words[@]}" --limit 1 2> said
        has 'more results than these 1' cat said
        "${words[@]}" --limit 2 2> said
        is '' cat said
    done
}
