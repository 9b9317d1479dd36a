//! Finds or builds Tern's C library. docs/rust.md describes the three sources.

use std::env;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// The version of the C ABI that src/sys.rs declares.
const SONAME: &str = "libtern.so.1";

const BUILD_ADVICE: &str = "On Debian 12, Tern builds after `apt-get install g++ make cmake \
    pkg-config libfmt-dev nlohmann-json3-dev \
    zlib1g-dev libisal-dev libssl-dev libboost-context-dev`. To use a library that is \
    already built, set TERN_LIB_DIR to its directory.";

fn main() -> ExitCode {
    match link() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn link() -> Result<()> {
    for name in ["TERN_LIB_DIR", "TERN_FROM_SOURCE", "PKG_CONFIG_PATH"] {
        println!("cargo::rerun-if-env-changed={name}");
    }
    if env::var("CARGO_CFG_TARGET_OS")? != "linux" {
        return Err("Tern runs only on Linux.".into());
    }
    let out = PathBuf::from(env::var("OUT_DIR")?);
    if let Some(directory) = setting("TERN_LIB_DIR") {
        return link_shared(&directory, &out).map_err(|e| format!("TERN_LIB_DIR: {e}").into());
    }
    if env::var("TARGET")? != env::var("HOST")? {
        return Err("To cross-compile, set TERN_LIB_DIR to a library for the target.".into());
    }
    match installed_directory() {
        Some(directory) if setting("TERN_FROM_SOURCE").is_none() => link_shared(&directory, &out),
        _ => build_static(&out.join("native")),
    }
}

fn setting(name: &str) -> Option<PathBuf> {
    env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

fn installed_directory() -> Option<PathBuf> {
    let output = Command::new("pkg-config").args(["--variable=libdir", "libtern"]).output().ok()?;
    let directory = PathBuf::from(String::from_utf8(output.stdout).ok()?.trim());
    (output.status.success() && directory.join(SONAME).exists()).then_some(directory)
}

fn link_shared(directory: &Path, out: &Path) -> Result<()> {
    let library = directory.join(SONAME);
    if !directory.is_absolute() {
        return Err(format!("{} is not an absolute path.", directory.display()).into());
    }
    if !library.is_file() {
        return Err(format!("{} does not exist.", library.display()).into());
    }
    // `cargo run` and `cargo test` load libraries only from search paths inside the target
    // directory, so the library gets links there.
    let links = out.join("shared");
    if links.exists() {
        fs::remove_dir_all(&links)?;
    }
    fs::create_dir(&links)?;
    for name in ["libtern.so", SONAME] {
        std::os::unix::fs::symlink(&library, links.join(name))?;
    }
    println!("cargo::rustc-link-search=native={}", links.display());
    println!("cargo::rustc-link-lib=dylib=tern");
    // Cargo applies this only to the examples and tests of this package.
    println!("cargo::rustc-link-arg=-Wl,-rpath,{}", directory.display());
    Ok(())
}

/// Links statically, because a dependency cannot tell a program where to find a shared library.
fn build_static(build: &Path) -> Result<()> {
    for source in ["native", "../../CMakeLists.txt", "../../cmake", "../../tern"] {
        if !Path::new(source).exists() {
            return Err("This copy of the crate is outside Tern's repository, so it cannot build \
                the library. Install libtern-dev or set TERN_LIB_DIR."
                .into());
        }
        println!("cargo::rerun-if-changed={source}");
    }
    let jobs = env::var("NUM_JOBS")?;
    cmake(Command::new("cmake").args(["-S", "native", "-B"]).arg(build))?;
    cmake(Command::new("cmake").arg("--build").arg(build).args(["--parallel", &jobs]))?;

    let archives = build.join("archives");
    println!("cargo::rustc-link-search=native={}", archives.display());
    let mut names = fs::read_dir(&archives)?
        .map(|file| Ok(file?.file_name().to_string_lossy().into_owned()))
        .collect::<Result<Vec<_>>>()?;
    names.sort();
    for name in names.iter().filter_map(|name| name.strip_prefix("lib")?.strip_suffix(".a")) {
        println!("cargo::rustc-link-lib=static={name}");
    }
    for name in ["fmt", "z", "isal", "ssl", "crypto", "boost_context", "stdc++"] {
        println!("cargo::rustc-link-lib=dylib={name}");
    }
    Ok(())
}

fn cmake(command: &mut Command) -> Result<()> {
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("CMake failed with {status}. {BUILD_ADVICE}").into()),
        Err(error) => Err(format!("Cannot run cmake: {error}. {BUILD_ADVICE}").into()),
    }
}
