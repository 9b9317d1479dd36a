// Usage: visitors_client MEMBERS NAME...
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let mut cluster = tern::Client::new(&arguments.next().ok_or("name the members")?)?;
    for name in arguments {
        println!("{}", String::from_utf8_lossy(&cluster.call(name)?));
    }
    Ok(())
}
