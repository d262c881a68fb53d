import Testing
import TextFormats

import struct RaftCore.SplitMix64

/// Detection of credentials by their form.
@Suite struct CredentialFilterTests {
    private static let commands = [
        "docker login -u ann -p § ghcr.io", "podman login \\\n  -p '§'", "az login -u ann -p §", "redis-cli -h db -a §",
        "mongosh -u ann -p §", "sqlcmd -U sa -P §", "ldapsearch -x -w §", "unzip -P § a.zip", "7z x -p§ a.7z",
        "openssl rsa -passin pass:§", "keytool -list -storepass §", "htpasswd -bc file ann §",
        "htpasswd -nb ann § >file",
        "smbclient //a/b -U ann%§", "echo § | docker login --password-stdin", "rabbitmqctl add_user ann §",
        "mysqldump -p§ shop", "curl -uann:§ host", "aws configure set aws_secret_access_key §", "tool --pass §",
        "password: §", "PGPASSWORD=§ psql", #"let token: &str = "§";"#, "http -a ann:§ host", "ssh-keygen -N §",
        "twine upload -u ann -p § dist/*", "vault login §", "net user ann § /add",
    ]
    private static let code = [
        "{ password: string }", "login(password: string, token?: string): void", "let password: String?",
        "token: Optional[str] = None", "password: Option<String>,", "fn f(password: &str)", "password VARCHAR(255)",
        #"password = os.environ["DB"]"#, "const token = await fetchToken();", "token = read_token(path)",
        "apiKey: process.env.KEY,", "self.password = password", "password: user.password,",
        "password: z.string().min(8)",
        "token: ${{ secrets.NPM }}", #"docker login -p "$PASSWORD""#, "PASSWORD=<your password>", "token: AccessToken;",
        "docker login && docker run -u 1000:1000 -p 8080:80 web", "mkdir -p build/out", "ssh -p 2222 host",
        "redis-cli -p 6379", "psql --password --host db", "postgres://me:${PASSWORD}@db",
        "docker run --name mongo -p 27017:27017 mongo", "let token: Token", "password: hashedPassword,",
        "vault login -method=oidc",
    ]

    @Test func `passwords of commands are replaced and code stays, in any order`() throws {
        let filter = try CredentialFilter()
        var random = SplitMix64(seed: 1)
        let secrets = ["sunshine", "Tr0ub4dor", "correct.horse", "$tring99", "stringent", "Pa(ss)w0rd!", "None4you"]
        for (command, code) in zip(Self.commands + Self.commands, Self.code + Self.code.shuffled(using: &random)) {
            let secret = random.pick(secrets)
            var text = [command.replacing("§", with: secret), code].shuffled(using: &random).joined(separator: "\n")
            #expect(filter.redact(&text) == 1 && !text.contains(secret) && text.contains(code), "\(text)")
        }
    }

    @Test func `the cues of the patterns change no result`() throws {
        let filters = try [true, false].map { try CredentialFilter(usesCues: $0) }
        var random = SplitMix64(seed: 2)
        let tools = """
            docker login,buildah login,skopeo login,nerdctl login,oras login,registry login,acr login,oc login,cf login,\
            mongo,mongodump,cqlsh,cypher-shell,useradd,usermod,mariadb,7za,rar,unrar,valkey-cli,bcp,zip,ipmitool,\
            mosquitto_pub,add-generic-password,add-internet-password,jarsigner,https,xh,lftp,mosquitto_passwd,\
            gh secret set,sqlplus,nmcli,mysqladmin,influx,config set
            """
        let options = "-p § -P § -a § -w § -b § -keypass § -u ann,§ -a ann:§ ann/§ password § token § -b file ann §"
        let others = [
            "paßword: §", "to\u{212A}en=§", "ſecret: §", "pwd=§", "credentials: §", "IDENTIﬁED BY '§'", "sk-§§",
            "glpat-§§", "xoxb-§§", "pypi-§§", "AIza§§", "hf_§§", "AKIA0123456789ABCDEF", "eyJ§.§.§", "bearer §",
            "Authorization: basic §", "x://me:§@db", "x --user me:§", "hooks.slack.com/services/§", "<token>§</token>",
            "requirepass §", "api key is §", "-----BEGIN PRIVATE KEY-----§", "§§§§",
            "qZkLw７XvBnMtRp３HgFdSjKcVb９NmQwErTyU",
        ]
        for form in Self.commands + others + tools.split(separator: ",").map({ "\($0) \(options)" }) {
            let text = form.replacing("§", with: "q7Zk2Lw9X")
            for sent in [text, text.uppercased(), text + "\n" + random.pick(Self.code)] {
                var redacted = [sent, sent]
                let counts = [filters[0].redact(&redacted[0]), filters[1].redact(&redacted[1])]
                #expect(counts[0] == counts[1], "\(sent)")
                #expect(redacted[0] == redacted[1])
                #expect(counts[1] > 0 || sent != text, "\(sent)")
            }
        }
    }

    @Test func `long names in code stay, and random strings of that length do not`() throws {
        let filter = try CredentialFilter()
        var names = """
            20250407120000_AddIndexToPersimmons 20250407120000_AddS3KeyToUsersV2 AddIndexToPersimmons20250407120000
            V20250407_1200__Add_index_to_fk_x 1712491200000-CreateUserIdOnAPIKeys JIRA-1234-Add-index-to-persimmons
            """
        #expect(filter.redact(&names) == 0, "\(names)")
        var random = SplitMix64(seed: 1)
        var phrases = "Unsaved3-Crumpet7-Galore2-Shrimp9-Tundra Correct-Horse-Battery-Staple-Orange-2024"
        #expect(filter.redact(&phrases) == 2)
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-")
        let keys = (0..<300).map { _ in String((0..<32).map { _ in random.pick(alphabet) }) + "123" }
        var text = keys.joined(separator: " ")
        #expect(filter.redact(&text) == keys.count)
    }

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
        var header = "Authorization: Bearer qzkwlxvtnrbycmhd"
        #expect(filter.redact(&header) == 1, "\(header)")
        var plain = """
            The token expires, so reset the password. See mneme_vectors_pending_total, http://db:5432/x, commit \
            3f786850e387550fdab836ed7e6dc881de23001b and AbstractSingletonProxyFactoryBeanDefinition.
            Second pass: tokenize, with primary_key: user_id and mysql --port=3306 -p shop.
            My password is expired, and token_count = 5000.
            """
        #expect(filter.redact(&plain) == 0, "\(plain)")
    }
}
