/// Memories and queries in languages other than English, some of which have no spaces between words.
///
/// The texts are model-written and model-labelled. Each query is a separate sentence that shares some words with its
/// relevant memory, and the language's other memories act as distractors. No text may contain an English word that
/// could match an English query.
struct LanguageTexts: Sendable {
    /// The ISO 639 language code.
    var code: String
    /// Each memory with the query to which it is relevant.
    var pairs: [(memory: String, question: String)]

    static let all: [LanguageTexts] = [
        LanguageTexts(
            code: "zh",
            pairs: [
                ("我们每周二下午部署生产环境", "什么时候部署生产环境？"), ("数据库的备份保存在第二个机房", "备份放在哪个机房？"),
                ("小林对花生过敏，聚餐时要注意", "谁对花生过敏？"), ("新办公室的门禁密码每个月更换一次", "门禁密码多久换一次？"),
                ("客户希望报表用绿色而不是红色", "客户想要什么颜色的报表？"), ("测试服务器在周末会自动关机", "测试服务器周末开着吗？"),
                ("李老师的生日是三月十二号", "李老师几号过生日？"), ("猫只吃鸡肉味的罐头", "猫喜欢吃什么罐头？"),
                ("去机场最快的是地铁十号线", "怎么去机场最快？"), ("发布之前必须由两个人检查代码", "发布前要几个人检查代码？"),
            ]),
        LanguageTexts(
            code: "ja",
            pairs: [
                ("毎週火曜日の夜にサーバーを再起動する", "サーバーの再起動はいつですか"), ("会議室の予約は受付の田中さんに頼む", "会議室を予約したいときは誰に頼む？"),
                ("祖母の誕生日は十月三日です", "祖母の誕生日を教えて"), ("請求書は月末までに経理へ送る", "請求書はいつまでに送ればいい？"),
                ("犬の散歩は朝と夕方の二回", "犬の散歩は何回？"), ("新しい契約は三年間有効である", "契約の有効期間は？"),
                ("鍵は玄関の植木鉢の下にある", "鍵はどこ？"), ("エラーの記録は三十日で消える", "エラーの記録はいつ消える？"),
                ("駅前のラーメン屋は水曜日が休み", "ラーメン屋の休みは何曜日？"), ("支払いの機能は来月公開する予定", "支払いの機能はいつ公開？"),
            ]),
        LanguageTexts(
            code: "ko",
            pairs: [
                ("매주 화요일에 운영 서버를 배포합니다", "배포는 무슨 요일에 하나요?"), ("비밀번호는 석 달마다 바꿔야 합니다", "비밀번호를 언제 바꿔야 해?"),
                ("민수는 매운 음식을 먹지 못합니다", "매운 음식을 못 먹는 사람은?"), ("회의록은 공유 폴더에 저장합니다", "회의록이 어디에 있지?"),
                ("할머니 생신은 오월 팔일입니다", "할머니의 생신이 언제야?"), ("백업은 새벽 세 시에 시작됩니다", "백업이 몇 시에 시작돼?"),
                ("자전거 열쇠는 서랍 안에 있습니다", "자전거 열쇠를 어디에 뒀지?"), ("계약서는 변호사가 먼저 검토합니다", "계약서를 누가 검토해?"),
                ("고양이 병원 예약은 금요일입니다", "고양이 병원은 무슨 요일이야?"), ("결제 오류는 은행 점검 때문이었습니다", "결제 오류의 원인이 뭐였어?"),
            ]),
        LanguageTexts(
            code: "th",
            pairs: [
                ("เราประชุมทีมทุกวันจันทร์ตอนเช้า", "ประชุมทีมวันไหน"),
                ("กุญแจสำรองอยู่ในลิ้นชักโต๊ะทำงาน", "กุญแจสำรองอยู่ที่ไหน"),
                ("คุณแม่แพ้อาหารทะเล", "ใครแพ้อาหารทะเล"),
                ("รหัสผ่านต้องเปลี่ยนทุกสามเดือน", "ต้องเปลี่ยนรหัสผ่านบ่อยแค่ไหน"),
                ("รถไฟเที่ยวสุดท้ายออกห้าทุ่ม", "รถไฟเที่ยวสุดท้ายกี่โมง"),
                ("ลูกค้าต้องการใบเสร็จภาษาอังกฤษ", "ลูกค้าต้องการใบเสร็จแบบไหน"),
                ("แมวต้องฉีดวัคซีนเดือนหน้า", "แมวฉีดวัคซีนเมื่อไร"),
                ("ฐานข้อมูลสำรองทุกคืนตอนตีสอง", "สำรองฐานข้อมูลตอนไหน"),
                ("ร้านกาแฟหน้าบ้านปิดวันพุธ", "ร้านกาแฟปิดวันอะไร"),
                ("สัญญาเช่าหมดอายุปลายปี", "สัญญาเช่าหมดอายุเมื่อไร"),
            ]),
        LanguageTexts(
            code: "ru",
            pairs: [
                ("Резервные копии хранятся на втором сервере", "Где хранятся резервные копии?"),
                ("Ёлку привезут двадцатого декабря", "Когда привезут елку?"),
                ("Пароль от склада знает только Марина", "Кто знает пароль от склада?"),
                ("Совещание перенесли на четверг", "На какой день перенесли совещание?"),
                ("У бабушки аллергия на мёд", "У кого аллергия на мед?"),
                ("Договор аренды заканчивается в июне", "Когда заканчивается договор аренды?"),
                ("Ключи от дачи лежат в синей коробке", "Где лежат ключи от дачи?"),
                ("Заказчик просит отчёты по понедельникам", "Когда заказчик просит отчеты?"),
                ("Кота зовут Барсик, ему семь лет", "Сколько лет коту Барсик?"),
                ("Поезд в Казань отходит вечером", "Когда отходит поезд в Казань?"),
            ]),
        LanguageTexts(
            code: "ar",
            pairs: [
                ("الاجتماعُ الأسبوعي يوم الأحد صباحًا", "متى الاجتماع الأسبوعي؟"),
                ("مفاتيح السيارة في الدرج الأول", "أين مفاتيح السيارة؟"),
                ("ليلى لا تأكل السمك", "من لا تأكل السمك؟"), ("عقد الإيجار ينتهي في آذار", "متى ينتهي عقد الايجار؟"),
                ("النسخة الاحتياطية تبدأ منتصف الليل", "متى تبدأ النسخة الاحتياطية؟"),
                ("العميل يريد التقرير بالعربية", "بأي لغة يريد العميل التقرير؟"),
                ("موعد طبيب الأسنان يوم الثلاثاء", "متى موعد طبيب الاسنان؟"),
                ("كلمة السر تتغير كل شهر", "متى تتغير كلمة السر؟"),
                ("القطار الأخير يغادر قبل العاشرة", "متى يغادر القطار الأخير؟"),
                ("الخادم الجديد في غرفة التبريد", "أين الخادم الجديد؟"),
            ]),
        LanguageTexts(
            code: "hi",
            pairs: [
                ("सर्वर हर मंगलवार को बंद होता है", "सर्वर किस दिन बंद होता है?"),
                ("दादी को मूंगफली से एलर्जी है", "मूंगफली से एलर्जी किसे है?"),
                ("किराये का अनुबंध जून में खत्म होगा", "अनुबंध कब खत्म होगा?"),
                ("चाबी रसोई की दराज में रखी है", "चाबी कहाँ रखी है?"),
                ("बैठक की रिपोर्ट सीमा लिखती है", "बैठक की रिपोर्ट कौन लिखती है?"),
                ("दिल्ली की गाड़ी सुबह छह बजे जाती है", "दिल्ली की गाड़ी कितने बजे जाती है?"),
                ("बिल्ली को हर शाम दवा देनी है", "बिल्ली को दवा कब देनी है?"),
                ("ग्राहक नीले रंग का लोगो चाहता है", "ग्राहक कैसा लोगो चाहता है?"),
                ("पासवर्ड तीन महीने में बदलना है", "पासवर्ड कब बदलना है?"),
                ("बैकअप रात को दो बजे चलता है", "बैकअप कितने बजे चलता है?"),
            ]),
        LanguageTexts(
            code: "de",
            pairs: [
                ("Die Schlüssel für die Gartenhütte hängen im Keller", "Wo hängen die Schluessel der Gartenhütte?"),
                ("Großvater verträgt keine Erdnüsse", "Was verträgt Grossvater nicht?"),
                ("Der Mietvertrag läuft bis Ende März", "Wie lange läuft der Mietvertrag?"),
                ("Rechnungen prüft zuerst die Buchhaltung", "Wer prüft Rechnungen zuerst?"),
                ("Das Passwort wird jedes Quartal geändert", "Wann wird das Passwort geändert?"),
                ("Mülltonnen müssen donnerstags an die Straße", "Wann müssen die Mülltonnen raus?"),
                ("Unser Hund bekommt abends seine Tabletten", "Wann bekommt der Hund Tabletten?"),
                ("Der Kunde wünscht größere Schrift im Bericht", "Was wünscht der Kunde im Bericht?"),
                ("Die Sicherung läuft nachts um drei", "Wann läuft die Sicherung?"),
                ("Zum Flughafen fährt die Linie sieben", "Welche Linie fährt zum Flughafen?"),
            ]),
    ]

    /// Builds the set for all languages, with one namespace per language.
    static func labelled(_ timetable: Timetable, _ draw: inout Sampler) -> LabelledSet {
        var set = LabelledSet(memories: [], queries: [])
        let second = (timetable.endDay - 30) * CalendarTime.secondsPerDay
        for language in all {
            for (index, pair) in language.pairs.enumerated() {
                let memory = EvalMemory(
                    id: timetable.uuid(&draw), in: "languages/\(language.code)",
                    title: "\(language.code) \(index + 1)", content: pair.memory, at: second + index)
                set.memories.append(memory)
                set.queries.append(
                    EvalQuery(kind: .languages, text: pair.question, namespace: nil, relevant: [memory.id]))
            }
        }
        return set
    }
}
