# The rules of the house for Swift files, as far as they can be seen line by line. Called by scripts/tidy.
# Prints one line per finding: rule <tab> file:line <tab> what is wrong.

function report(rule, line, message) { printf "%s\t%s:%d\t%s\n", rule, file, line, message }

# The line without its string contents and comments, so that rules look at code only. Multi-line strings are followed.
function codeOf(text,    result, place) {
    if (inText) {
        place = index(text, "\"\"\"")
        if (!place) return ""
        inText = 0
        text = substr(text, place + 3)
    }
    # Regular-expression order: complete strings first, so that // inside one is no comment.
    # Raw strings keep their quotes and braces to themselves.
    gsub(/#"([^"]|"[^#])*"#/, "\"\"", text)
    gsub(/\\\\/, "", text)
    gsub(/\\"/, "", text)
    while ((place = index(text, "\"\"\"")) > 0) {
        result = substr(text, place + 3)
        if (index(result, "\"\"\"")) { sub(/""".*"""/, "\"\"", text); continue }
        # A comment may mention the three quotes.
        if (match(text, /\/\//) && RSTART < place) break
        inText = 1
        text = substr(text, 1, place - 1) "\"\""
        break
    }
    gsub(/"[^"]*"/, "\"\"", text)
    sub(/\/\/.*$/, "", text)
    return text
}

# The rules come from scripts/import-rules.txt, whose path is in the variable `rules`.
BEGIN {
    while ((getline entry < rules) > 0) {
        if (entry ~ /^(#|$)/) continue
        split(entry, field, /  +/)
        ruleCount++
        ruleFolders[ruleCount] = field[1]; ruleModules[ruleCount] = field[2]; ruleReason[ruleCount] = field[3]
    }
}

function checkImport(module,    number, folders, count, each) {
    for (number = 1; number <= ruleCount; number++) {
        if (module !~ ("^(" ruleModules[number] ")$")) continue
        count = split(ruleFolders[number], folders, ",")
        for (each = 1; each <= count; each++)
            if (index(file, folders[each] "/") == 1) { report("imports", FNR, ruleReason[number]); return }
    }
}

function commented(text) { return text ~ /\/\// || previous ~ /^[ \t]*\/\// }

function endFile() {
    if (file == "") return
    if (lines > 400 && !excused && file != "Package.swift") report("file-length", lines, lines " lines; at most 400, or a first comment that says \"Longer than 400 lines because\"")
    if (unproven) report("unchecked", unproven, "@unchecked Sendable and nonisolated(unsafe) need a comment beside them that proves them")
    if (depth != 0) report("braces", lines, "braces do not pair up for this checker (depth " depth ")")
}

FNR == 1 {
    endFile()
    file = FILENAME
    sub(/^\.\//, "", file)
    lines = 0; depth = 0; inText = 0; excused = 0; functions = 0; unproven = 0; hashesExcused = 0; pending = 0; previous = ""; inHead = 1
    isTest = file ~ /^Tests\//
    isCore = file ~ /^Sources\/(Raft\/Core|Support\/Randomness)\//
    isStore = file ~ /^Sources\/StateMachine\/Store\//
    isApply = file ~ /^Sources\/(StateMachine|Support\/TextFormats)\// && !isStore
    functionLimit = isTest ? 80 : 60
    headSeen = 0
}

{
    lines = FNR
    raw = $0
    code = codeOf(raw)

    # Imports may stand above the opening comment.
    if (!headSeen && raw !~ /^(@[A-Za-z_]+ )?import |^$/) {
        headSeen = 1
        if (raw !~ /^\/\//) report("file-comment", FNR, "a file opens with a comment that says what it is for")
    }
    if (inHead && raw !~ /^\/\//) inHead = 0
    if (inHead && raw ~ /Longer than 400 lines because/) excused = 1
    if (length(raw) > 120) {
        # Bytes are counted by some awks; a line that is long only in bytes is fine.
        plain = raw
        gsub(/[\200-\277]/, "", plain)
        if (length(plain) > 125) report("line-length", FNR, "more than 120 characters, with 5 of grace for comments")
    }
    if (raw ~ /(^|[^A-Za-z])(TODO|FIXME|XXX|HACK)([^A-Za-z]|$)/) report("marker", FNR, "leftover marker")

    if (file ~ /^Sources\/CLI\// && code ~ /(^|[^A-Za-z_.])(un)?setenv\(/ && file !~ /\/(NodeSettings|SandboxDirectories)\.swift$/)
        report("setenv", FNR, "pass a StoreConnection instead of changing the environment")
    if (code ~ /(^|[^A-Za-z0-9_])try!/) report("try-bang", FNR, "try! turns an error into a crash without words")
    if (code ~ /(^|[^A-Za-z0-9_])try\?/ && !commented(raw)) report("try-question", FNR, "try? without a comment that says why the error may be dropped")
    if (file ~ /^Sources\// && code ~ /catch \{[^}]*\}/ && raw !~ /catch \{[^}]*(error|throw)/ && !commented(raw))
        report("silent-catch", FNR, "a catch without a comment that says why the error may be dropped")
    if (code ~ /(^|[^A-Za-z_.])(usleep|nanosleep|sleep)\(/ || code ~ /Thread\.sleep/)
        report("sleep", FNR, "wait for the event with a deadline instead of sleeping")
    if (code ~ /(fatalError|preconditionFailure|assertionFailure)\(\)/) report("silent-crash", FNR, "a crash says why")
    if (code ~ /(^|[^A-Za-z])precondition\(.*\)[ \t]*$/ && code !~ /"/) report("silent-crash", FNR, "precondition without a message")
    if (code ~ /#(expect|require)\([^{]*&&/) report("joined-assertions", FNR, "write one assertion on a line")
    if (code ~ /(^|[ \t])(let|var) \([A-Za-z0-9_, ]*\) = \(/) report("joined-declarations", FNR, "write one declaration on a line")
    # A tuple that begins with a capital or has labels is a type, and one after let, var or case is a pattern.
    if (code ~ /(^|[ \t])\([a-z_$][^():]*,[^():]*\) = \(/ && code !~ /(^|[ \t])(let|var|case) \([^()]*\) = \(/)
        report("joined-assignments", FNR, "write one assignment on a line")
    if (code ~ /^(extension|public final class) /) inOperations = code ~ / MemoryOperations[ :]/
    if (code ~ /^}/) inOperations = 0
    if (inOperations && code ~ /^    ([a-z]+ )*func /)
        report("operations-method", FNR, "MemoryOperations may not grow; give new work a type of its own")
    # The proof stands directly above, beside, or as the first line of the body.
    if (unproven && raw !~ /^[ \t]*\/\//) report("unchecked", unproven, "@unchecked Sendable and nonisolated(unsafe) need a comment beside them that proves them")
    unproven = code ~ /(@unchecked Sendable|nonisolated\(unsafe\))/ && !commented(raw) ? FNR : 0
    if (code ~ /unsafeFlags/ && raw !~ /unsafeFlags\(\["-(O|Onone|enable-testing)"\]/ || raw ~ /"-Ounchecked"/)
        report("build-flags", FNR, "compiler flags other than -O, -Onone and -enable-testing are banned")

    if (isCore && code ~ /^[ \t]*(@[A-Za-z_]+ )?(public |internal |private |package )?import / && code !~ /import Randomness$/)
        report("core-import", FNR, "the core imports only Randomness: no I/O, no Foundation")
    # One comment that says why ("only looked up, never iterated") covers the declarations right below it.
    hashes = isCore && code ~ /(Set<|Dictionary<|\[[A-Z][A-Za-z]*: ?\[?[A-Z])/
    if (hashes && !commented(raw) && !hashesExcused) report("core-hashing", FNR, "hash order differs per process: no Set or Dictionary in the core, unless a comment says why it does no harm")
    hashesExcused = hashes && (commented(raw) || hashesExcused)
    if (isCore && code ~ /(^|[^A-Za-z])assert\(/) report("core-assert", FNR, "safety invariants use precondition, which stays in optimised builds")
    if ((isCore || isApply) && code ~ /(^|[^A-Za-z])(Date\(|Date\.now|UUID\(|ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|clock_gettime|gettimeofday|time\(nil\)|arc4random|DispatchTime|NIODeadline)/)
        report("impure", FNR, "time and chance come in as input here")
    if ((isCore || isApply) && code ~ /(\.random\(|\.shuffled?\(|\.randomElement\()/ && code !~ /using:/)
        report("impure", FNR, "randomness comes from an injected generator here")
    if ((isCore || isApply) && code ~ /(^|[^A-Za-z])(Thread[ .(]|Task[ .(<]|Dispatch[A-Z]|pthread_create|async[ (]|await )/)
        report("impure", FNR, "this code runs on its caller's thread")

    if (isApply && code ~ /(^|[^A-Za-z])(hashValue|ProcessInfo|getpid\(|getenv\()/)
        report("impure", FNR, "this differs between processes")
    if (isApply && code ~ /DiskLimits\./ && file !~ /\/SQLite\/Database\.swift$/)
        report("impure", FNR, "only the message of an I/O error may depend on the disk")
    # SQL stands in strings, so these rules read the line without its comment.
    sql = raw
    sub(/^[ \t]*\/\/.*/, "", sql)
    if (isApply && sql != code && tolower(sql) ~ /(^|[^a-z_.])(random|randomblob|datetime|julianday|strftime|unixepoch|sqlite_version)\(|'now'|current_(time|date)/)
        report("impure", FNR, "SQL must not read a clock, a random number or SQLite's version here")
    if (isApply && sql != code && file !~ /\/LegacyJSON\.swift$/ && tolower(sql) ~ /(^|[^a-z_.])(jsonb?(_[a-z_]+)?|printf|format|quote)\([a-z?'*]|->>|as real\)/)
        report("sqlite-version", FNR, "SQLite's versions read JSON and print fractions differently; use member_text")
    if (isStore && sql ~ /(INSERT( OR [A-Z]+)? INTO|REPLACE INTO|DELETE FROM|UPDATE [^ ]+ SET|(DROP|ALTER) TABLE) / && file !~ /\/(CleanCopy|MemoryStore\+(Compaction|Verification))\.swift$/)
        report("store-write", FNR, "only apply writes replicated rows, because the digest must cover them")

    if (match(code, /(^|[ \t])import [A-Za-z0-9_]+$/)) checkImport(substr(code, match(code, /[A-Za-z0-9_]+$/)))
    if (file ~ /^Sources\/(Server\/(API|APICodec|MCP)|CLI\/MCPRelay)\// && code ~ /MemoryService|MemoryStore|StoreReader|CommandEnvelope/)
        report("imports", FNR, "an interface reaches the store only through an operation")

    # Length of functions: from the line of the opening brace to the line of the closing one.
    if (code ~ /(^|[ \t])(func [^ ]|init[?]?[<(]|deinit([ \t]|$))/ && code !~ /(self|super)\.init/ && code !~ /[.=][ \t]*init\(/) {
        pending = FNR
        pendingDepth = depth
    }
    opened = gsub(/\{/, "{", code)
    closed = gsub(/\}/, "}", code)
    if (pending && opened > closed) {
        functions++
        startOf[functions] = FNR
        depthOf[functions] = pendingDepth
        pending = 0
    } else if (pending && opened > 0) {
        pending = 0
    }
    depth += opened - closed
    while (functions > 0 && depth <= depthOf[functions]) {
        count = FNR - startOf[functions] - 1
        if (count > functionLimit) report("function-length", startOf[functions], count " lines; at most " functionLimit)
        functions--
    }
    previous = raw
}

END { endFile() }
