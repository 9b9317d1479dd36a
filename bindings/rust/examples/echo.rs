// A member that sends every message back, for benchmarks. It allocates nothing per message.
//
//     echo --data DIR --members localhost:9000

struct Echo;

impl tern::StateMachine for Echo {
    const EXACTLY_ONCE: bool = true;
    fn on_message(&mut self, cx: &mut tern::Context, message: &[u8]) {
        cx.answer(message);
    }
    fn save(&self, _version: u8) -> impl IntoIterator<Item = Vec<u8>> {
        []
    }
    fn load(&mut self, _record: &[u8], _version: u8) -> tern::LoadResult {
        Ok(())
    }
}

fn main() -> std::process::ExitCode {
    tern::run_service(|| Echo)
}
