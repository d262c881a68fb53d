/// One change to the replicated store. The proposer fills in times, ids and identities, because apply must be
/// deterministic and cannot use a clock or random numbers.
///
/// This file only lists the commands; each is defined in its own file in `Apply/Commands`. Logs are replayed, so the
/// meaning of a case never changes. New behavior needs a new command.
public enum Command: Hashable, Sendable {
    case store(StoreCommand)
    case storeBatch([StoreCommand])
    case update(UpdateCommand)
    case delete(DeleteCommand)
    case touch(TouchCommand)
    case setRegister(SetRegisterCommand)
    case governed(GovernedCommand)
    case decide(DecideCommand)
    case link(LinkCommand)
    case unlink(UnlinkCommand)
    case invalidate(InvalidateCommand)
    case registerEntity(EntityCommand)
    case setStandard(StandardCommand)
    case clearStandard(ClearStandardCommand)
    case registerAgent(AgentCommand)
    case archive(ArchiveCommand)
    case restore(RestoreCommand)
    case purge(PurgeCommand)
    case collect(CollectCommand)
    case forget(ForgetCommand)
    case consolidate(ConsolidateCommand)
    case importRows(ImportCommand)
    case subscribe(SubscribeCommand)
    case unsubscribe(UnsubscribeCommand)
    case settleDeliveries(SettleDeliveriesCommand)
    case setVectors(SetVectorsCommand)
    case push(PushCommand)
    case recordProgress(RecordProgressCommand)
    case requestTime(RequestTimeCommand)
    case reportTime(ReportTimeCommand)
    case mergeRows(MergeRowsCommand)
    case migrateRows(MigrateRowsCommand)
    case fullImport(FullImportCommand)
    case key(KeyCommand)
    case signer(SignerCommand)
    case signedLink(SignedLinkCommand)
    case signedImport(SignedImportCommand)
    case setPassages(SetPassagesCommand)
    case model(ModelCommand)
    case lease(LeaseCommand)
    case ageLeases(AgeLeasesCommand)
    case endLeases(EndLeasesCommand)
    case retention(RetentionCommand)
    case capacity(CapacityCommand)
    case trimHistory(TrimHistoryCommand)
    case revert(RevertCommand)
    case correct(CorrectCommand)
    case remember(RememberCommand)
    case removeRequest(RemoveRequestCommand)
    case erase(EraseCommand)
    case reportScrub(ReportScrubCommand)
    case writeRecords(WriteRecordsCommand)
    case renewRecords(RenewRecordsCommand)
    case collectRecords(CollectRecordsCommand)
    case eraseRecords(EraseRecordsCommand)
    case importRecords(ImportRecordsCommand)
    case setRecordPassages(SetRecordPassagesCommand)
    case fleet(FleetCommand)

    func accept<Visitor: CommandVisitor>(_ visitor: inout Visitor) throws(Visitor.Failure) -> Visitor.Output {
        switch self {
        case .store(let body): try visitor.visit(body)
        case .storeBatch(let body): try visitor.visit(StoreBatchCommand(body))
        case .update(let body): try visitor.visit(body)
        case .delete(let body): try visitor.visit(body)
        case .touch(let body): try visitor.visit(body)
        case .setRegister(let body): try visitor.visit(body)
        case .governed(let body): try visitor.visit(body)
        case .decide(let body): try visitor.visit(body)
        case .link(let body): try visitor.visit(body)
        case .unlink(let body): try visitor.visit(body)
        case .invalidate(let body): try visitor.visit(body)
        case .registerEntity(let body): try visitor.visit(body)
        case .setStandard(let body): try visitor.visit(body)
        case .clearStandard(let body): try visitor.visit(body)
        case .registerAgent(let body): try visitor.visit(body)
        case .archive(let body): try visitor.visit(body)
        case .restore(let body): try visitor.visit(body)
        case .purge(let body): try visitor.visit(body)
        case .collect(let body): try visitor.visit(body)
        case .forget(let body): try visitor.visit(body)
        case .consolidate(let body): try visitor.visit(body)
        case .importRows(let body): try visitor.visit(body)
        case .subscribe(let body): try visitor.visit(body)
        case .unsubscribe(let body): try visitor.visit(body)
        case .settleDeliveries(let body): try visitor.visit(body)
        case .setVectors(let body): try visitor.visit(body)
        case .push(let body): try body.storeID == nil ? visitor.visit(body) : visitor.visit(MnemePushCommand(body))
        case .recordProgress(let body): try visitor.visit(body)
        case .requestTime(let body): try visitor.visit(body)
        case .reportTime(let body): try visitor.visit(body)
        case .mergeRows(let body): try visitor.visit(body)
        case .migrateRows(let body): try visitor.visit(body)
        case .fullImport(let body): try visitor.visit(body)
        case .key(let body): try visitor.visit(body)
        case .signer(let body): try visitor.visit(body)
        case .signedLink(let body): try visitor.visit(body)
        case .signedImport(let body): try visitor.visit(body)
        case .setPassages(let body): try visitor.visit(body)
        case .model(let command): try command.accept(&visitor)
        case .lease(let body): try visitor.visit(body)
        case .ageLeases(let body): try visitor.visit(body)
        case .endLeases(let body): try visitor.visit(body)
        case .retention(let body): try visitor.visit(body)
        case .capacity(let command): try command.accept(&visitor)
        case .trimHistory(let body): try visitor.visit(body)
        case .revert(let body): try visitor.visit(body)
        case .correct(let body): try visitor.visit(body)
        case .remember(let body): try visitor.visit(body)
        case .removeRequest(let body): try visitor.visit(body)
        case .erase(let body): try visitor.visit(body)
        case .reportScrub(let body): try visitor.visit(body)
        case .writeRecords(let body): try visitor.visit(body)
        case .renewRecords(let body): try visitor.visit(body)
        case .collectRecords(let body): try visitor.visit(body)
        case .eraseRecords(let body): try visitor.visit(body)
        case .importRecords(let body): try visitor.visit(body)
        case .setRecordPassages(let body): try visitor.visit(body)
        case .fleet(let command): try command.accept(&visitor)
        }
    }

    /// The decoders of all commands. Swift cannot enumerate cases with associated values, so a test compares this list
    /// with the files in `Apply/Commands`.
    static let decoders = clusterDecoders + FleetCommand.decoders

    private static let clusterDecoders: [CommandDecoder] = [
        CommandDecoder(Command.store),
        CommandDecoder { (body: StoreBatchCommand) in .storeBatch(body.stores) },
        CommandDecoder(Command.update),
        CommandDecoder(Command.delete),
        CommandDecoder(Command.touch),
        CommandDecoder(Command.setRegister),
        CommandDecoder(Command.governed),
        CommandDecoder(Command.decide),
        CommandDecoder(Command.link),
        CommandDecoder(Command.unlink),
        CommandDecoder(Command.invalidate),
        CommandDecoder(Command.registerEntity),
        CommandDecoder(Command.setStandard),
        CommandDecoder(Command.clearStandard),
        CommandDecoder(Command.registerAgent),
        CommandDecoder(Command.archive),
        CommandDecoder(Command.restore),
        CommandDecoder(Command.purge),
        CommandDecoder(Command.collect),
        CommandDecoder(Command.forget),
        CommandDecoder(Command.consolidate),
        CommandDecoder(Command.importRows),
        CommandDecoder(Command.subscribe),
        CommandDecoder(Command.unsubscribe),
        CommandDecoder(Command.settleDeliveries),
        CommandDecoder(Command.setVectors),
        CommandDecoder(Command.push),
        CommandDecoder { (body: MnemePushCommand) in .push(body.push) },
        CommandDecoder(Command.recordProgress),
        CommandDecoder(Command.requestTime),
        CommandDecoder(Command.reportTime),
        CommandDecoder(Command.mergeRows),
        CommandDecoder(Command.migrateRows),
        CommandDecoder(Command.fullImport),
        CommandDecoder(Command.key),
        CommandDecoder(Command.signer),
        CommandDecoder(Command.signedLink),
        CommandDecoder(Command.signedImport),
        CommandDecoder(Command.setPassages),
        CommandDecoder { (body: UseModelCommand) in .model(.use(body)) },
        CommandDecoder { (body: ModelStepCommand) in .model(.step(body)) },
        CommandDecoder { (body: ModelChoiceCommand) in .model(.choice(body)) },
        CommandDecoder(Command.lease),
        CommandDecoder(Command.ageLeases),
        CommandDecoder(Command.endLeases),
        CommandDecoder(Command.retention),
        CommandDecoder(Command.capacity),
        CommandDecoder { (body: HistoryLimitCommand) in .capacity(body.limits) },
        CommandDecoder(Command.trimHistory),
        CommandDecoder(Command.revert),
        CommandDecoder(Command.correct),
        CommandDecoder(Command.remember),
        CommandDecoder(Command.removeRequest),
        CommandDecoder(Command.erase),
        CommandDecoder(Command.reportScrub),
        CommandDecoder(Command.writeRecords),
        CommandDecoder(Command.renewRecords),
        CommandDecoder(Command.collectRecords),
        CommandDecoder(Command.eraseRecords),
        CommandDecoder(Command.importRecords),
        CommandDecoder(Command.setRecordPassages),
    ]
}

/// The commands that choose the cluster's embedding model and carry out its change.
public enum ModelCommand: Hashable, Sendable {
    case use(UseModelCommand)
    case choice(ModelChoiceCommand)
    case step(ModelStepCommand)

    func accept<Visitor: CommandVisitor>(_ visitor: inout Visitor) throws(Visitor.Failure) -> Visitor.Output {
        switch self {
        case .use(let body): try visitor.visit(body)
        case .choice(let body): try visitor.visit(body)
        case .step(let body): try visitor.visit(body)
        }
    }
}
