// A member that emits each note as an event, and answers the query "count".
//
//     journal --data DIR --members localhost:9000 --http 8080

#[derive(Default)]
struct Journal(u64);

impl tern::StateMachine for Journal {
    const ANSWERS_QUERIES: bool = true;
    const EVENTS: &[tern::EventOptions] = &[tern::EventOptions::DEFAULT];
    fn on_query(&self, _cx: &tern::Context, caller: &[u8], request: &[u8]) -> tern::QueryResult {
        match request {
            b"count" => Ok([caller, format!(":{}", self.0).as_bytes()].concat()),
            _ => Err("the only query is count".into()),
        }
    }
    fn on_message(&mut self, cx: &mut tern::Context, note: &[u8]) {
        if note.len() > 1000 {
            return cx.refuse("too long");
        }
        let author = cx.sender().and_then(|sender| cx.principal(sender)).unwrap_or_default();
        cx.emit([&author[..], b":", note].concat());
        self.0 += 1;
        cx.answer(self.0.to_string());
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        [self.0.to_string().into()]
    }
    fn load(&mut self, record: &[u8], _version: u8) -> tern::LoadResult {
        self.0 = std::str::from_utf8(record)?.parse()?;
        Ok(())
    }
}

fn main() -> std::process::ExitCode {
    tern::run_service(Journal::default)
}
