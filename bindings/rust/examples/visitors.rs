#[derive(Default)]
struct Visitors(u64);
impl tern::StateMachine for Visitors {
    const EXACTLY_ONCE: bool = true;
    fn on_message(&mut self, cx: &mut tern::Context, name: &[u8]) {
        self.0 += 1;
        cx.answer([b"Hello ", name, format!(", you are visitor {}", self.0).as_bytes()].concat());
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
    tern::run_service(Visitors::default)
}
