/// Common English words and phrases, the most frequent last. A language model listed them, and this project's own
/// documents added short words. **Not a byte may change**: see `EntryDictionary`.
extension EntryDictionary {
    static let words = """
        wraps worries wears wakes verifies varies validates understands treats throws tells switches stops stands \
        splits specifies skips sells selects seeks saves restarts responds resolves resets represents renders relies \
        rejects reflects reduces recommends reaches raises pushes pulls publishes prints preserves picks performs \
        parses operates occurs marks loses listens lacks joins involves introduces intends installs insists indicates \
        increases improves implies implements ignores identifies grows focuses finishes fills fetches falls extracts \
        extends exposes exports expires executes exceeds enforces encourages enables drops displays disables differs \
        determines detects deploys delivers deletes declares decides converts continues consists connects computes \
        completes compiles compares combines collects closes chooses catches carries breaks attends assumes arrives \
        argues appreciates agrees affects addresses yours abroad widely whoever whilst virtually versus upstairs \
        unfortunately unexpectedly ultimately truly totally thoroughly thereby temporarily technically surely \
        suddenly subsequently strongly strictly steadily sooner somewhat somehow somebody solely smoothly slowly \
        simultaneously similarly shortly seriously safely respectively repeatedly remotely reliably regardless \
        reasonably readily rapidly randomly quietly purely publicly primarily presumably preferably precisely \
        potentially physically personally permanently periodically perfectly partly partially openly officially \
        nowhere newly necessarily naturally merely literally likewise lately largely internally intentionally \
        instantly initially individually indeed independently increasingly ideally hopefully honestly hence heavily \
        hardly happily greatly gradually globally genuinely gently freely fortunately formerly formally forever \
        firmly fairly extremely everybody essentially equally efficiently effectively differently deliberately deeply \
        continuously constantly consistently consequently commonly closely broadly briefly besides beneath basically \
        barely badly backwards aside apart altogether alongside afterwards additionally actively accurately \
        accordingly accidentally absolutely yield worry wonder unlock tweak treat transform toggle throw terminate \
        tackle swing sustain suspend suspect survive suppress summarize suffer subscribe strip strike stretch stick \
        steal stand specify simulate simplify shoot shake settle serialize scroll satisfy rotate rewrite revisit \
        revise revert reveal reuse retire retain reset rescue rerun renew render rename reload relax relate regret \
        regenerate regard refuse refresh refine redirect reconcile rebuild qualify pursue prove proceed prioritize \
        pretend populate persuade permit pause paste participate paint overwrite overlap overcome oppose occur obtain \
        notify normalize negotiate navigate mount motivate modify minimize maximize marry locate listen laugh justify \
        iterate invoke invest interrupt intend insist insert inject initiate inherit inform infer incorporate impose \
        imply imagine illustrate hesitate happen greet grasp gather forgive flush finalize facilitate expose explore \
        expire exceed evolve escape escalate enter enhance engage encode employ emphasize emerge embrace embed \
        eliminate divide distinguish dispatch dismiss disconnect disclose discard differ detect destroy deserve \
        derive delegate defer defend decrease decode customize cross coordinate convince consolidate concentrate \
        compose compete communicate collapse collaborate clone climb classify clarify celebrate catch carry cancel \
        bypass browse breathe bother borrow boost blame belong behave await automate authenticate attend attach \
        assist assign assess assert arrive arise argue append apologize anticipate analyze alter allocate align \
        aggregate afford affect advise adopt admit adjust adapt activate acknowledge accumulate accomplish \
        accommodate absorb worst worse wooden wireless wider southern northern eastern western welcome weird wealthy \
        vulnerable vital visual visible viable vertical verbose valuable vague usual useless urban upper unusual \
        unused unsure unsupported unstable unsafe unresolved unrelated unnecessary unlike unknown universal uniform \
        unhappy undefined uncomfortable unclear unchanged unavailable trivial tricky transparent transient \
        traditional toxic tough tight thick temporary suspicious supposed supportive superior super suitable \
        sufficient sudden subtle substantial structural stronger strict strategic strange straightforward steady \
        statistical static stale spiritual spare solid solar smooth smart smallest skilled simplest simpler silly \
        silent sharp severe sensitive sensible semantic seasonal scientific scared satisfied safer rural royal rough \
        romantic robust reverse reusable retail responsive remarkable religious reliable relevant relaxed regional \
        redundant recursive reasonable realistic readable rational rapid random psychological proper prominent \
        productive principal prime premium predictable practical powerful positive portable polite pleasant \
        persistent peaceful passive passionate painful overdue overall outer outdoor outdated organic ordinary \
        optimal opposite operational online offline obsolete numerous numeric notable noisy neutral negative nearest \
        nearby native nasty narrow mutual musical moral moderate minor minimal military meaningful mature massive \
        mandatory magic lucky loose logical liquid linear lightweight liberal latter irrelevant intermittent \
        intermediate interactive intense intelligent insufficient innocent inner inline informal industrial indoor \
        indirect incremental incredible incorrect inconsistent incomplete incompatible inactive impressive impossible \
        implicit immutable illegal identical ideal hybrid horizontal honest historical harmful handy guilty gross \
        grand golden gentle generous generic fundamental frozen former formal foreign fluent flexible flaky fewer \
        female federal fatal fastest fantastic fancy famous extensive experimental exclusive excessive evident \
        everyday ethical equivalent equal environmental enormous emotional embedded eligible elegant electronic \
        electrical elderly educational eager dynamic duplicate dramatic dominant domestic diverse distinct dirty \
        dietary deterministic desired dependent democratic defensive deeper decent dangerous cultural crucial \
        criminal creative crazy corporate conventional convenient contemporary considerable conservative conscious \
        confused confidential conditional concrete concise comprehensive complicated competitive commercial closest \
        closer clinical clever cleaner classical civil chronic chemical cheaper casual capable broader broad \
        brilliant bright brave bound blind blank balanced awful attractive atomic artificial arbitrary appropriate \
        applicable anonymous ancient ambiguous alive aggressive affordable advanced adequate accessible acceptable \
        academic abstract zones youth writers worth workspace workplace workload witness wisdom winner wheel welfare \
        weapons wealth waves waste walls wallet walks votes volume vocabulary visitors vision visibility violence \
        views victory victim venue vehicles variety variation variants utility utilities usage universe units union \
        uncertainty tutorial truth trust truck trouble trick trial trends trend transportation translation transition \
        trail traffic trade trace touch topics tolerance titles threat thoughts themes theme theater texts territory \
        tension tenant television technologies techniques teachers taxes taste targets talks talent symbols symbol \
        survival survey surface supply supplies supervisor suggestions substance subset submission subjects styles \
        stuff studio struggle structures strength streets strategies storm stories stone stock steel statistics \
        statements stars stairs stages stability square sport spirit spelling speech specification species specialist \
        speaker spaces sounds songs soldiers snacks smoke smile smell slots slide slice skill sizes situations silver \
        silence signs signature signals signal sight sides shortcut shops shock shift shelf sheet shares shadow \
        severity separation sentences semester selection sector sections secretary seats screenshots scores score \
        scientists scheme schedules scene scenarios savings sauce satisfaction sandbox samples sample safety runner \
        routines rounds rotation roots rooms roles roads risks rights rhythm reward revolution revision retrieval \
        retries retirement retention restrictions responsibility responsibilities resolution resistance residents \
        reservation researchers reputation representative representation repositories replies replica replacement \
        repair renewal religion relief reliability regulations registration regions reform reflection references \
        reduction recovery recommendations recognition reality readers reaction ratio rating rates radio quotes quote \
        quota quantity puzzle purposes publication psychology province providers prototype protein protection \
        proposals proportion proof profiles professor productivity producer processor procedures probability prize \
        privacy prison printer principles pride preview press presence prescription preparation prediction precision \
        practices powers poverty posts possibility positions ports portion portfolio portal population politics \
        policies police pointer poetry pocket pleasure players player platforms plate plastic plant planet plane \
        placeholder pitch pipelines pilot pieces pictures physics phrases phrase phones philosophy phases perspective \
        personality periods perception percentage pension penalty peace patience passwords passport passage \
        partnership partition parties participation participants paragraph papers panel pairs ownership overview \
        overhead outline outcomes origin organizations opposition opportunities opinions operators offset officials \
        offices officers observations objectives notebook noise newspaper newsletter networks navigation nations \
        nation narrative mystery museum muscle movement mouse motor motivation motion mortgage moments modes mixture \
        mistakes mission mirror minister minimum metric metal mentor membership medium media mechanism measures \
        measurements maximum matters matrix master marriage markets marker margin manner managers maintenance \
        magazine losses loops lookup locks locations loans literature limitations lights lifetime lifestyle license \
        letters lessons lesson lecture lease league leadership lawyer layers layer languages landscape landlord labor \
        labels label justice judgment judge journey journal iteration isolation invoices invitation investors \
        investigation introduction interval interpretation internet interfaces interactions intent intelligence \
        integrity instrument institutions instances installation inspiration inspection insights innovation \
        initiative ingredients influence inflation infection industries individuals indicator independence incidents \
        improvements impression imports importance imagination identity hypothesis humor household hosts hooks honor \
        homework homes highway highlight headline heading happiness habit guidelines guide guidance guests guest \
        guess guard guarantee graph grant grammar grade glasses glass gifts generator generation gender gallery \
        furniture funds functionality friendship frequency freedom fraction foundation forum formula forms forces \
        force foods flows flexibility flavor fingers findings filters figures fight festival feelings favor fault \
        fashion faith failures faculty facts factory factors factor facility facilities faces extraction extent \
        expressions exposure explanations experts expertise expert experiments experiences expectations expansion \
        existence exchange estimates estate essay equipment episode environments entrance entity entities \
        entertainment enterprise engine engagement employment emphasis emotions emergency electricity election \
        efforts efficiency effects edits edition edges earth drugs drivers driver dreams dream drama doubt doors \
        diversity district distribution dishes discussions discovery discipline directories directions dimensions \
        difficulty differences dictionary dialog diagram detection destination desire designs deposit density demand \
        delays delay degrees degree definitions defense debate death danger dance damage curve cursor currency crowd \
        criticism criteria crisis crime credits creation court courses county counter copies cookies cookie \
        conversion conventions controls controller contributions contrast contracts contents contacts consumption \
        consumers construction constraints consistency consideration consequences consent confusion confirmation \
        confidence conclusion concerns concepts compression complexity completion complaint competition comparison \
        commute communities communication commitment combination column colors collection collaboration codes coast \
        coach climate click cleanup clarity claims claim citizens circumstances circle choices childhood chief charts \
        chart charity charge characters channels challenges chair chain cells celebration categories category cards \
        capital capabilities capability camera calculation cable burden bundle bucket brief bridge brand boxes \
        boundaries boundary bottom bottle border bonus blocks birth belief beauty battle battery basis baseline \
        barrier banking badge background awareness award average availability automation authority audio audience \
        attitude attempts attack atmosphere assumptions association assistance assignment assets asset assessment \
        aspects aspect artists artist arrival arrangement approaches applications appearance announcement analytics \
        alternatives affairs advice adventure adoption administration adjustment achievement accuracy acceptance \
        absence ability surprising challenging annoying confusing boring exciting amazing corresponding outstanding \
        incoming underlying upcoming ongoing wondering winning wearing watching wanting volunteering visiting \
        validating upgrading understanding typing turning treating trading tracking timing telling teaching switching \
        supporting suggesting studying struggling storing stopping staying standing splitting spending speaking \
        sorting solving skipping sitting singing signing showing sharing serving selling selecting seeking seeing \
        searching scheduling scaling saving rolling rising riding reviewing returning resulting resolving researching \
        requiring requesting representing reporting replacing removing relying releasing reducing recurring \
        recovering recording receiving reasoning reaching raising putting pushing pulling publishing providing \
        programming producing printing preventing presenting preparing practicing posting pointing placing picking \
        performing paying passing parking packaging organizing ordering operating opening offering naming migrating \
        merging measuring matching mapping managing maintaining losing locking listing listening linking limiting \
        letting leading launching knowing joining involving investigating introducing interesting installing indexing \
        improving importing implementing ignoring identifying housing hosting hoping holding hearing happening \
        growing generating funding focusing flying fixing finishing filtering filling fighting fetching falling \
        facing exploring explaining expecting expanding executing evaluating entering ensuring enjoying engineering \
        ending enabling editing dropping drawing discussing developing designing describing deploying depending \
        delivering deleting defining deciding dealing dancing cutting covering counting copying converting continuing \
        containing considering connecting computing completing compiling comparing committing combining collecting \
        coding closing cleaning choosing causing catching carrying calling buying bringing breaking booking blocking \
        beginning becoming avoiding attending assuming arriving approaching applying answering analyzing allowing \
        acting accessing accepting wrote wrapped wondered wished watched warned walked waited voted visited viewed \
        validated uploaded upgraded understood typed trusted truncated triggered treated traveled translated \
        transferred trained tracked touched thrown threw taught talked tagged synced suffered succeeded submitted \
        studied stuck structured stopped stood stayed spoken spoke specified sorted solved skipped simplified signed \
        showed shipped shifted settled served separated selected searched scanned rotated rolled revised reverted \
        revealed retrieved retained resulted restricted restored restarted responded resolved reserved rescheduled \
        reproduced represented replied rendered reminded remembered remained relied rejected registered reflected \
        referred referenced reduced recovered recorded recommended recognized rebuilt realized reached ranked raised \
        pushed purchased pulled published proved protected proposed promoted promised produced processed printed \
        prevented pressed preserved presented prepared postponed posted pointed placed pinned picked performed paused \
        patched parsed painted packed organized ordered optimized operated offered occurred obtained observed noticed \
        nested named monitored modified mixed missed migrated measured meant matched marked mapped managed maintained \
        loved logged locked listened listed linked limited liked launched landed labeled killed joined issued \
        isolated invoked invited investigated introduced intended integrated inspired inserted initialized informed \
        indicated increased improved imported ignored identified hosted hoped hired hidden heard happened handled \
        handed guided grown grouped granted graduated gathered gained founded formed forgotten forgot forced focused \
        flagged filtered filled filed fetched fallen faced extracted extended expressed exposed exported expired \
        experienced expanded existed executed excluded exceeded examined evaluated estimated established entered \
        enjoyed enforced ended encrypted encouraged encountered encoded employed emailed edited earned drove dropped \
        driven drawn downloaded documented divided distributed displayed discovered directed developed determined \
        detected detailed designed derived denied demonstrated delivered delayed dedicated declined declared crossed \
        crashed covered counted corrected copied cooked converted controlled contributed continued contained \
        contacted considered connected conducted concluded computed complained combined collected cleared cleaned \
        claimed chose chosen charged challenged caught carried captured canceled cancelled calculated borrowed booked \
        believed avoided attended attempted attached assumed arrived arranged argued appeared announced affected \
        advised adopted acquired achieved accepted united mexico tokyo seattle boston chicago california australia \
        germany france japan india china canada berlin paris london europe european british american indian italian \
        japanese chinese german french spanish english expensive cheap spicy sweet lovely friendly funny terrible \
        excellent wonderful beautiful healthy hungry lonely grateful pleased surprised stressed frustrated unable \
        willing familiar aware curious comfortable proud anxious nervous upset angry afraid excited worried tired \
        energy depression anxiety stress pressure clinic dentist nurse patients diagnosed diagnosis symptoms surgery \
        medicine medication therapist therapy treatment diabetes cancer disease illness injury teeth stomach shoulder \
        mouth hands brain blood heart babies girls adults adult parent siblings roommate spouse boyfriend girlfriend \
        grandparents grandfather grandmother niece nephew uncle cousin retired pregnant engaged divorced wedding \
        shirt dress shoes clothes trees flowers plants horse puppy animals animal hobbies hobby gardening photography \
        painting concert podcast fiction novels novel gaming games films movies movie piano guitar marathon baseball \
        tennis basketball soccer football sports fitness workout exercise travelling traveling driving cycling \
        swimming hiking walking sleeping sleep eating drinking drink allergies allergy peanuts dairy gluten cream \
        butter sugar chocolate vegan vegetarian vegetables fruit salad pasta pizza bread cheese chicken meals recipes \
        recipe baking cooking groceries grocery shopping temperature weather village forest island river mountains \
        beach trips flights flight train station airport university college church hospital restaurants hotel \
        buildings neighborhood neighbors garage garden bathroom bedroom kitchen apartment outage alerts alert \
        notifications changelog codebase fixes flags defaults override workaround fallback cached caching indexes \
        evaluation inference dataset chunk batch streaming stream cloud domain socket gateway proxy router routes \
        route routing rendering formatting linter mocks fixtures registry identifier metadata timestamp suffix prefix \
        filename paths folders folder extensions plugins plugin helper wrapper middleware handlers callback \
        synchronous asynchronous async parallel concurrent concurrency throughput capacity limits threshold \
        benchmarks metrics monitoring infrastructure architecture algorithm optimization execution initialization \
        verification validation serialization decoding encoding parsing parser syntax logic behaviour behavior \
        compatibility compatible deprecated legacy downstream upstream conflicts rebase rollback patch crashes crash \
        warnings exceptions assertion coverage regression refactored refactoring debugging debug readme markdown \
        mysql redis sqlite postgresql slack amazon microsoft android apple google github swift react typescript \
        javascript python linux shell terminal keyboard layout button windows window screen hardware machines devices \
        device computer laptop desktop mobile website browser secrets secret encryption logout login authorization \
        authentication deployments staging dependency property boolean integer array stack buffer backups storage \
        latency timeouts processes workers worker queue threads thread connections transactions migrations schema \
        payload headers header endpoints protocol kubernetes docker containers binary compilation compiled compiler \
        runtime framework frontend backend discount refund receipt inventory delivery shipping billing pricing \
        campaign forecast audit compliance procurement payroll headcount retrospective handoff deliverables deadlines \
        quarterly approval checklist templates dashboard slides spreadsheet workflows tickets ticket milestone \
        roadmap backlog sprint standup agenda conference workshop resume promotion career onboarding hiring \
        interviews candidates stakeholders startup agency council committee division organisation department \
        executive founder administrator maintainer reviewer reader writer editor authors author owners owner supplier \
        vendors vendor contractor consultant analyst designer developers engineers president teams teammate coworker \
        colleagues employer employees staff distance region south north street ground corner centre center middle \
        floor board piece block frame sequence series cycle phase stage scope detail patterns figure photos photo \
        voice sound style colour color shape depth width length height weight speed space scale range growth impact \
        advantage benefits opportunity choice chance priorities priority strategy marketing finance investment \
        insurance credit amount salary income profit revenue expenses payments agreement presentation feedback \
        comments description draft letter paper article chapter theory science technology industry economy culture \
        society nature analysis evidence attention knowledge effort effect course sense matter summaries summary \
        prompts prompt assistant sessions conversations relationships habits skills interests preferences credentials \
        permissions instructions operations elements attributes properties arguments parameters variables components \
        dependencies requirements conditions sources materials resources prices costs sales orders accounts emails \
        meetings activities actions solutions decisions reasons examples columns records documents sites pages videos \
        images formats tokens queries outputs inputs objects strings scripts commits branches responses databases \
        servers versions libraries packages modules classes functions methods fields tables models levels families \
        schools cities countries states numbers points places groups companies projects programs services systems \
        areas dates duration timezone timeline reminders appointments calendar anniversary decade century moment \
        period nights evenings mornings weekdays vacation holidays overnight midnight tonight autumn spring winter \
        summer season minute meters miles pounds euros dollars triple double sixth fifth fourth billion million \
        thousand hundred fifty forty thirty twenty fifteen twelve eleven eight seven hello sorry thank thanks please \
        shall whereas wherever whenever whatever regarding throughout except despite nevertheless furthermore \
        moreover meanwhile elsewhere somewhere everywhere anywhere anymore anyway outside inside forward twice pretty \
        quite maybe perhaps possibly apparently obviously definitely certainly roughly approximately relatively \
        significantly particularly specifically separately silently locally carefully successfully properly correctly \
        explicitly manually automatically rarely sometimes occasionally frequently regularly normally typically \
        originally previously eventually immediately entirely completely slightly highly fully nearly mainly mostly \
        generally finally exactly clearly easily quickly directly simply preferred favourite favorite urgent critical \
        actual unique custom optional manual remote junior senior central popular modern future annual yearly monthly \
        weekly daily exact extra fresh clean secure stable active invalid valid false wrong human purple orange \
        yellow brown green white black heavy light quiet quick strong oldest lowest highest biggest largest earlier \
        greater bigger harder easier slower faster shorter lower higher smaller larger newer younger young happy \
        helpful useful unlikely likely necessary multiple various entire external secondary primary basic normal \
        professional digital mental global legal medical financial economic political social international national \
        wishes hopes meets spends speaks watches visits studies teaches drives drinks brings begins belongs exists \
        matches triggers tracks releases reviews updates reports replaces removes receives produces generates defines \
        applies accepts avoids ensures prevents maintains manages mentions explains describes considers believes \
        suggests serves offers follows covers causes happens becomes appears remains opens turns leads moves tries \
        tends plays helps comes looks feels thinks knows dislikes hates loves enjoys expects supports builds loads \
        sends handles passes checks creates provides allows upload target switch split solve select retry reply \
        repeat remind reject refer record print parse notice match launch invite ignore filter fetch extend expand \
        depend define assume accept submit finish enable verify manage remain appear choose enjoy break cover offer \
        raise reach drive visit watch teach learn spend speak prefer expect agree decide become begin bring leave \
        return handle allow remove sending logging loading processing helping asking saying giving keeping leaving \
        living playing talking thinking updating checking starting changing creating adding moving training learning \
        reading writing remaining existing failing broken missing loaded returned supported implemented generated \
        deleted renamed blocked assigned approved verified checked tested reviewed merged released deployed \
        configured installed disabled enabled concerned involved included allowed stated described explained \
        discussed requested suggested finished completed expected reported provided received passed shared saved \
        closed opened played tried seemed turned looked worked lived helped learned spent bought brought became began \
        built shown given activity settings options option events event video image format token cache query output \
        input object string script repository implementation documentation features products quality performance \
        security power price market community government country history management study development design context \
        messages problems values issues errors tools rules parts cases lines types results result reason details \
        ideas goals tasks budget travel health birthday breakfast lunch dinner coffee party story books music water \
        money doctor students office customers woman women person parents husband daughter brother sister father \
        mother child children yourself myself themselves herself himself everyone anyone someone anything otherwise \
        therefore although neither either towards toward among above ready final major clear common private public \
        recent possible better simple short third early almost enough probably actually especially usually recently \
        planned wanted needed calls seems means contains includes returns requires created notes report users local \
        testing deploy merge library module class method started december november october september august april \
        march february january sunday saturday friday thursday wednesday tuesday monday yesterday tomorrow minutes \
        hours months thing coming doing taking getting having making information business family house point world \
        great group value called important including however things really today often already might being people \
        Is A A a mneme model of all exit table agents stores index, newest alone starts total know How did the others \
        the index mneme serve at once a key questions Why Who http etcd ten One commit something hold console So \
        archive, They Each standards admin export of it a majority seconds apply json subscriptions node, one, \
        and what in its the one plain segment follower lists time, An me delete policy Every requests node. itself \
        beyond g What embeddings. md finds round member Does A SQLite full empty vote pass DELETE put TLS this node \
        I'm come older leaves count word field refuses API and its cut answered forget mcp gives one. unless holds \
        ones What did My title certs found got clock applied behind beside committed pending everything asks off \
        below what was tier nobody namespaces A node I've reranker here commands has A ai memory times real \
        certificate status sent waits port of v gets wait told link kept after a a cluster your page later quorum \
        lost shows does A of one With search When did what it ranking running what is topic host configuration db \
        memories, left ms mneme cluster dated stays MNEME copy import makes the leader the cluster snapshot half \
        entries taken a memory entry backup files Where Mneme keeps goes ends HTTP clients raft MiB share it, sync \
        node's peers level POST api none counts agent term room cannot the log answers at most cluster v written runs \
        GET api whose three node that made else says both several refused its own those answer changes disk change \
        writes again vector my links keys text state it. directory peer row A 's the node takes names vectors nothing \
        reads a node store another rows recall direct never words any bytes nodes api v did A id two write read \
        We decided to The project The team Remember to Note that update the keep the check the run the using a \
        using the uses a uses the use the Use the After the For the When the If the On the In the New York \
        the United States the fact that a separate a large a small a good a single a bit a little very good too much \
        too many each time over time a long time the first time email address phone number free time high school \
        best friend the goal is is due on is scheduled for the deadline is due date software engineer product manager \
        project manager team meeting action items next steps ahead of together with along with back to close to \
        next to in front of on top of on track on time from home at home in place in fact in general in advance \
        in progress what the how the how to whether the only when only if even though even if as long as as soon as \
        as part of in case of in terms of the name of the use of kind of type of a couple of a set of a list of \
        version of rate limit data model in production open source root cause main branch config file \
        environment variable error handling error message command line source code test suite integration tests \
        unit tests code review pull request fails with failed to known as refers to switched to added to owned by \
        followed by replaced by caused by was fixed was changed to was removed was added has been updated be able to \
        would have will be a to be a has to be needs to be can be used should not be does not work does not exist \
        does not support does not like does not want does not have do not use Do not with no has no there is no \
        There are There is there was who is we should we need to we can you can I think I have we have they have \
        she has he has they were she was he was I am you are we are they are she is he is for all for each to her \
        to his with their with her with his in their in her in his of its of her of his of their of them of these \
        in that on this for this of this in this then the so the around the across the against the without a \
        within the between the under the through the during the until the where the while the since the because it \
        because the when a when it if there is if you if it it should it to it will it has that she that he that was \
        that are that they that it or the or a but not but it and in and to and that and not and then and it and has \
        and is not to not the not a had a have a into a from a by a at a on a for an as an with an of an in an to an \
        was in are in are the is on is that is to is in is an is currently is always is only is also is still \
        is available is defined in is located in is stored in is required is used to by default follow up make sure \
        is set to set up focus on support for access to similar to compared to prior to in addition to according to \
        related to depends on waiting for looking for grew up in was born in is married to is allergic to \
        is responsible for is interested in confirmed that noted that mentioned that said that asked about asked to \
        asked for is trying to would like to likes to prefers to agreed to is planning to plans to moved to \
        working with working on works with works on works as a works at in December in November in October \
        in September in August in July in June in May in April in March in February in January on weekends on Sunday \
        on Saturday on Friday on Thursday on Wednesday on Tuesday on Monday at night in the evening in the afternoon \
        in the morning weeks ago days ago years ago years old a year a month a day a week per month per week per day \
        every morning every week every day this month next month last month this year next year last year this week \
        next week last week each other at all as of right now so far for now for instance for example \
        at the same time the rest of at the end of part of the all of the most of the some of the one of the \
        a number of the number of the latest the default the problem the issue the meeting the company the client \
        the app the build the tests the database the server the system the file the code the team the project \
        the right the second the whole the main the previous the current the following the way the time the only \
        the best the last the next the old the new a new a lot of a few less than more than at least up to out of \
        to reduce to improve to prevent to start to update to fix to go to take to build to create to ensure to check \
        to find to help to work to see to add to run to avoid to keep to have to get to use used in used by used for \
        going to had to have to have not has not must not will not was not are not could be may be would be had been \
        was the was a which is It is This is this is but the all the over the before the after the about the into the \
        when the if the so that no longer is now did not The user lives in The user works The user said \
        The user asked The user likes The user wants The user has The user is The user prefers want to wants to \
        must be based on due to because of rather than instead of in order to as well as such as there are it was \
        has a and a as the have been should be the user is not for a with a it is in a by the from the for the on the \
        to the
        """
}
