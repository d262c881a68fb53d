/// Reports committed configurations to the observers. Runs only on the core queue.
extension RaftNode {
    /// Handles a committed configuration entry immediately, without waiting for the state machine to apply it.
    func committed(_ entry: Entry) {
        do throws(ConfigurationDecodingError) {
            committed(try Configuration.decode(entry.payload))
        } catch {
            fail("entry \(entry.index) of \(entry.term) is not a valid configuration: \(error)")
        }
    }

    /// Reports a committed configuration. If this build does not support its feature level (after a downgrade, or when
    /// an old build joins), the node stops, because it could misread the log. A removed node ignores the level.
    func committed(_ configuration: Configuration) {
        let levelMax = core.options.featureLevelMax
        guard configuration.featureLevel <= levelMax || configuration.wasRemoved(nodeID) else {
            return fail(
                """
                the cluster is at feature level \(configuration.featureLevel), but this build supports at most \
                \(levelMax): start a newer build on this directory
                """
            )
        }
        committedLevel.max(configuration.featureLevel, ordering: .relaxed)
        observers.configurationCommitted(configuration)
    }
}
