//! `quorum config`: prints the quorum options and the quorum device's configuration.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::target::conf_file;
use rhapsody_ops::conf;
use rhapsody_ops::options::Options;
use rhapsody_ops::quorum::config::Device;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let config = conf_file::run(context, conf::QUORUM_CONFIG, &Default::default())?;
    if context.wants_json() {
        return context.json(&config);
    }
    if !config.options.is_empty() {
        context.line("Options:");
        print_options(context, 2, &config.options);
    }
    if let Some(device) = &config.device {
        print_device(context, device);
    }
    Ok(())
}

fn print_device(context: &mut Context, device: &Device) {
    context.line("Device:");
    print_options(context, 2, &device.generic_options);
    context.line(format!("  Model: {}", device.model));
    print_options(context, 4, &device.model_options);
    if !device.heuristics_options.is_empty() {
        context.line("  Heuristics:");
        print_options(context, 4, &device.heuristics_options);
    }
}

/// Prints one option on each line, sorted by name.
fn print_options(context: &mut Context, indent: usize, options: &Options) {
    let mut options: Vec<_> = options.iter().collect();
    options.sort();
    for (name, value) in options {
        context.line(format!("{:indent$}{name}: {value}", ""));
    }
}
