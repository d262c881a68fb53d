import MnemeStore
import Synchronization

/// A judge of later facts whose logit is a function of the two texts. It records the later texts that it reads.
final class ScriptedJudge: FactJudging {
    let judged = Mutex<[String]>([])
    private let logit: @Sendable (_ later: String, _ earlier: String) -> Float

    /// By default a text with *now* or *moved* replaces any other, and the judge is unsure of one with *maybe*.
    init(
        _ logit: @escaping @Sendable (String, String) -> Float = { later, _ in
            later.contains(/now|moved/) ? 3 : later.contains("maybe") ? -1 : -6
        }
    ) {
        self.logit = logit
    }

    func logit(of later: String, replacing earlier: String) -> Float {
        judged.withLock { $0.append(later) }
        return logit(later, earlier)
    }
}
