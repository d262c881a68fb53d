import ArgumentParser
import ClusterTools
import TLS

/// `mneme certs`: an authority of the cluster's own, and the certificates of its nodes and clients.
struct CertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "Make and renew certificates for TLS.", subcommands: [Create.self, Renew.self])

    struct Common: ParsableArguments {
        @Option(help: "Holds the authority, and a directory for each node and client.")
        var directory = CertificateFolder.pathDefault
        @Option(help: "How long the certificates are valid, 1 to 36500.")
        var days = CertificateFolder.daysDefault

        func validate() throws {
            guard (1...36_500).contains(days) else { throw ValidationError("--days must be 1 to 36500 (got \(days))") }
            guard !directory.isEmpty else { throw ValidationError("--directory must not be empty") }
        }
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make an authority if there is none, and certificates for nodes and clients.",
            discussion: """
                mneme certs create --nodes 10.0.0.1,10.0.0.2,10.0.0.3
                mneme certs create --nodes 4=db4.example.org+10.0.0.4
                mneme certs create --clients ai:planner,backup

                Nodes are numbered from 1 in the order given. Nothing that exists is replaced.
                """)

        @Option(help: ArgumentHelp("The host by which clients reach each node.", valueName: "a,b,c"))
        var nodes: String?
        @Option(help: ArgumentHelp("Names of clients. (default: admin, with a new authority)", valueName: "x,y"))
        var clients: String?
        @OptionGroup var common: Common

        func run() throws {
            let folder = CertificateFolder(path: common.directory)
            var holders: [CertificateFolder.Holder]
            do { holders = try CertificateFolder.holders(nodes: nodes ?? "", clients: clients ?? "") } catch {
                throw ValidationError(error.description)
            }
            guard !holders.isEmpty else { throw ValidationError("name at least one of --nodes or --clients") }
            let isNew = !folder.hasAuthority
            if isNew, clients == nil { holders.append(.admin) }
            try folder.create(holders, valid: CertificateFolder.validity(days: common.days))
            if isNew { print("made a new authority; keep \(folder.authorityKeyFile) secret, no node needs it") }
            try CertsCommand.list(holders.map(folder.files))
            print("Copy each directory to its holder. Nodes take it with `mneme serve --certs DIR`,")
            print("client commands with --certs DIR or MNEME_CERTS=DIR.")
        }
    }

    struct Renew: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Give certificates new keys and dates; running nodes take them up.",
            discussion: """
                mneme certs renew
                mneme certs renew node-2 client-admin --days 90
                """)

        @Argument(help: "The directories to renew, by name. (default: all)")
        var holders: [String] = []
        @OptionGroup var common: Common

        func run() throws {
            let folder = CertificateFolder(path: common.directory)
            try CertsCommand.list(folder.renew(holders, valid: CertificateFolder.validity(days: common.days)))
            print("Copy each directory over its old one; no restart is needed. The fingerprints are new.")
        }
    }

    private static func list(_ holders: [CertificateFiles]) throws {
        for files in holders {
            let facts = try CertificateFacts(file: files.certificate)
            let digits = facts.fingerprint.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            print("\(files.directory)  until \(CertificateFacts.date(facts.notAfter))  sha256:\(digits)")
        }
    }
}
