import Testing
import TextFormats

/// Detection of credentials by their form.
@Suite struct CredentialFilterTests {
    @Test func `the filter replaces credentials and keeps ordinary text`() throws {
        let (filter, secret) = (try CredentialFilter(), "q7Zk2Lw9Xv4Tn8Rb3Yc6")
        let forms = [
            "DB_PASSWORD=%", #"{"api_key": "%"}"#, "postgres://me:%@db/x", "Authorization: Bearer %", "use ghp_% now",
            "sk-ant-%", "mneme_%", "--token %", "my password is %", "curl -u me:% x", "%%", "eyJ%.%.%",
            "**Password:** %", "**API key**: %", "'password' => '%',", #"password := "%""#, #"password: str = "%""#,
            #"{\"password\": \"%\"}"#, "<password>%</password>", "PASS=%", "mysql -u root -p% db", "sshpass -p % ssh x",
            "CREATE USER a WITH PASSWORD '%';", "https://hooks.slack.com/services/T0/B0/%",
            "-----BEGIN RSA PRIVATE KEY-----\n%\n-----END RSA PRIVATE KEY-----",
        ]
        for form in forms {
            var text = "é🙂 " + form.replacing("%", with: secret)
            #expect(filter.redact(&text) == 1 && !text.contains(secret) && text.hasPrefix("é🙂 "), "\(text)")
        }
        var plain = """
            The token expires, so reset the password. See mneme_vectors_pending_total, http://db:5432/x, commit \
            3f786850e387550fdab836ed7e6dc881de23001b and AbstractSingletonProxyFactoryBeanDefinition.
            Second pass: tokenize, with primary_key: user_id and mysql --port=3306 -p shop.
            """
        #expect(filter.redact(&plain) == 0, "\(plain)")
    }
}
