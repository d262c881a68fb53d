import HTTPServer
import Testing

@testable import TestSupport

/// Browser requests with an unknown host or origin are refused, and requests from other clients are not.
@Suite struct BrowserPolicyTests {
    /// - Parameter fields: Request headers as space-separated `name=value` pairs.
    private func refusal(_ fields: String, isEncrypted: Bool = false) -> String? {
        var rule = BrowserPolicy()
        rule.allow("https://Console.example:8443/")
        var request = APIRequest(method: "GET", path: "/")
        request.source.isEncrypted = isEncrypted
        for field in fields.split(separator: " ").map({ $0.split(separator: "=") }) {
            request.headers[String(field[0])] = String(field[1])
        }
        return rule.refusal(of: request)
    }

    @Test(arguments: [
        "host=proxy.example user-agent=curl/8", "host=proxy.example accept-language=* sec-fetch-mode=cors",
        "host=proxy.example user-agent=Mozilla/5.0_PowerShell/7", "host=LOCALHOST.:1 user-agent=Mozilla/5.0",
        "host=[fd00::1]:1 sec-fetch-site=none", "host=10.0.0.1:1 origin=http://10.0.0.1:1",
        "host=console.example accept-language=de", "host=127.0.0.1:1 origin=https://console.example",
        "host=mneme:9077 user-agent=Deno/2.8.0 accept-language=* accept-encoding=gzip,br",
    ])
    func `non-browser clients, IP addresses and allowed names pass`(fields: String) { #expect(refusal(fields) == nil) }

    @Test(arguments: [
        "host=other.example:1 user-agent=Mozilla/5.0", "host=other.example user-agent=curl/8 accept-language=*",
        "host=other.example origin=http://other.example", "host=127.0.0.1.other.example sec-fetch-site=same-origin",
        "host=127.0.0.1:1 origin=http://10.0.0.9", "host=localhost origin=http://console.example.other.example",
        "host=other.example user-agent=Deno/2.8.0 accept-language=* accept-encoding=identity",
    ])
    func `an unknown host name is refused with a hint about --allow-host`(fields: String) {
        #expect(refusal(fields)?.contains("--allow-host ") == true)
    }

    @Test func `with TLS any host name is accepted, but the origin is still checked`() {
        #expect(refusal("host=db.example origin=https://db.example", isEncrypted: true) == nil)
        for origin in ["http://db.example", "https://other.example", "null"] {
            #expect(refusal("host=db.example origin=\(origin)", isEncrypted: true) != nil)
        }
    }
}
