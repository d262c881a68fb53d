import JSON
import Randomness
import Testing

@testable import Import

/// `mneme import` with JSON Lines.
struct LineImportTests {
    @Test func `rows keep their dates, and a repeated import changes nothing`() async throws {
        try await HookMemoryTests().shell(
            #"""
            printf '%s\n' '{"content":"Tea"}' '{"content":"Tea","metadata":{"user":"ann"}}' '{"content":"Redis"}' \
              '{"content":"Ran","date":"2024-03-09"}' '{"content":"Ran","date":"2024-03-10","tags":null}' > rows
            says 'created 5' mneme import rows
            says 'already remembered' mneme remember Tea
            mneme list -n shop --until 2024-03-09 --json | jq -e '.count == 1 and .memories[0].tier == "long"'
            mneme update $(holder Redis) -c Valkey
            before=$(mneme audit)
            { printf '\xef\xbb\xbf\r\n'; sed 's/$/\r\n/; s/2024-03-09/March 9, 2024/' rows; } | mneme import -
            sed 's/"2024-03-09"/1709942400000/' rows | iconv -t UTF-16 | mneme import -
            jq . rows | says 'unchanged 4, skipped 1' mneme import -
            [ "$(mneme audit)" = "$before" ]
            seq -f '{"content":"%g"}' 1100 > many
            head -n 30 many | mneme import - -n many
            says 'created 1070, replaced 0, unchanged 30' mneme import many -n many
            """#)
    }

    @Test func `a bad row is reported with its line and all its problems`() async throws {
        try await HookMemoryTests().shell(
            #"""
            printf '%s\n' '{"content":"cut' '' '{"user_id":"a","date":"01/02/2024","tags":[1]}' \
              '{"content":"one","title":"T"}' '{"content":"two","title":"T"}' '7' '{"content":"memories"}' \
              '{"content":"old","expires_at":"2020-01-01"}' > rows
            fails 'line 3: content is missing.*unknown field .user_id.*ambiguous.*tags' mneme import rows
            for text in 'JSON on line 1 ' 'error: line 5: skipped' 'line 6: expected an object' '2 memories.* 5 errors'; do
              grep -- "$text" said
            done
            """#)
    }

    @Test func `no beginning of an export is taken for rows`() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<60 {
            let row: JSONValue = ["content": .string(String(repeating: "é\n{", count: random.next(below: 9)))]
            let rows = [String](repeating: row.text, count: 1 + random.next(below: 4))
            let export = Array("{\"content\":1.5e3,\"memories\":[\n\(rows.joined(separator: ",\n"))]}".utf8)
            let start = export.prefix(random.next(below: export.count + 9))
            #expect(
                !ImportFile.beginsWithLines(Array(repeating: 0x20, count: ImportFile.headBytes - start.count) + start))
            #expect(ImportFile.beginsWithLines(Array(rows.joined(separator: "\n").utf8)))
        }
    }

    @Test func `names ignore case, and other fields become metadata`() async throws {
        try await HookMemoryTests().shell(
            #"""
            seq -f '{"Content":"%g","Created At":"2024-03-09","category":"food","metadata":{"n":1}}' 3 > rows
            says 'created 3' mneme import rows
            [ $(grep -c "'category' goes into metadata" said) = 1 ]
            mneme list --filter '{"category":"food","n":1}' --until 2024-03-09 --json | jq -e '.count == 3'
            head -n 1 rows | says 'unchanged 1' mneme import -
            for field in '"userId":"ann"' '"namspace":"users/ann"' '"scope":"collective"' '"CONTENT":"b"' \
              '"n":2,"metadata":{"n":1}'; do
              echo "{\"content\":\"a\",$field}" | fails 'error: line 1: ' mneme import -
            done
            """#)
    }

    @Test func `a repeated error is printed once, with its lines`() async throws {
        try await HookMemoryTests().shell(
            #"""
            seq -f '{"content":"%g","user_id":"ann"}' 9 | sed '5s/,.*/}/' > rows
            fails 'same as for line 1, in 7 more: 2 to 4, 6 to 9' mneme import rows
            [ $(grep -c user_id said) = 1 ]
            grep '1 memories.* 8 errors' said
            """#)
    }

    @Test func `numbers and dates are read as a spreadsheet saves them`() async throws {
        try await HookMemoryTests().shell(
            #"""
            printf '{"content":"%s","date":"%s","Priority":"7"}\n' a 23.05.2024 b 23/05/2024 c '5/23/2024 14:30' > rows
            echo '{"content":"d","date":"23.5.2024","priority":7,"id":7}' >> rows
            mneme import rows
            mneme list --json |
              jq -e '[.memories[] | select(.created_at[:10] == "2024-05-23" and .priority == 7)] | length == 4'
            echo | fails 'it is empty' mneme import -
            """#)
    }
}
