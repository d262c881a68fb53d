import ArgumentParser
import ClusterTools
import TLS

/// `mneme certs`: manages the cluster's own CA and the certificates of its nodes and clients.
struct CertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "Create and renew TLS certificates.", subcommands: [Create.self, Renew.self])

    struct Common: ParsableArguments {
        @Option(help: "Directory for the CA, with a subdirectory for each node and client.")
        var directory = CertificateFolder.pathDefault
        @Option(help: "Validity of the certificates in days, 1 to 36500.")
        var days = CertificateFolder.daysDefault

        func validate() throws {
            try require("--days", days, in: 1...36_500)
            guard !directory.isEmpty else { throw ValidationError("--directory must not be empty") }
        }
    }

    struct Create: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create certificates for nodes and clients, and a CA if there is none.",
            discussion: """
                mneme certs create --nodes 10.0.0.1,10.0.0.2,10.0.0.3
                mneme certs create --nodes 4=db4.example.org+10.0.0.4
                mneme certs create --clients ai:planner,backup

                Nodes are numbered from 1 in the order given. Existing files are never replaced.
                """)

        @Option(help: ArgumentHelp("Host name or address at which clients reach each node.", valueName: "a,b,c"))
        var nodes: String?
        @Option(help: ArgumentHelp("Names of clients. (default: admin, if the CA is new)", valueName: "x,y"))
        var clients: String?
        @Option(
            name: .customLong("spare-ids"),
            help: "Replacements that each node's certificate is also valid for, 0 to 50: node 3 becomes 103, then 203.")
        var spareIDs = 0
        @OptionGroup var common: Common

        func validate() throws {
            try require("--spare-ids", spareIDs, in: 0...50)
        }

        func run() throws {
            let folder = CertificateFolder(path: common.directory)
            var holders: [CertificateFolder.Holder]
            do {
                holders = try CertificateFolder.holders(nodes: nodes ?? "", clients: clients ?? "", spareIDs: spareIDs)
            } catch {
                throw ValidationError(error.description)
            }
            guard !holders.isEmpty else { throw ValidationError("name at least one of --nodes or --clients") }
            let isNew = !folder.hasCA
            if isNew, clients == nil { holders.append(.admin) }
            try folder.create(holders, valid: CertificateFolder.validity(days: common.days))
            if isNew { print("created a new CA; keep \(folder.caKeyFile) secret, no node needs it") }
            try CertsCommand.list(holders.map(folder.files))
            print("Copy each directory to its node or client. Nodes use it with `mneme serve --certs DIR`,")
            print("client commands with --certs DIR or MNEME_CERTS=DIR.")
        }
    }

    struct Renew: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Renew certificates; running nodes reload them.",
            discussion: """
                mneme certs renew
                mneme certs renew node-2 client-admin --days 90
                """)

        @Argument(help: "Names of the directories to renew. (default: all)")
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
            let info = try CertificateInfo(file: files.certificate)
            let digits = info.fingerprint.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
            print("\(files.directory)  until \(CertificateInfo.date(info.notAfter))  sha256:\(digits)")
        }
    }
}
