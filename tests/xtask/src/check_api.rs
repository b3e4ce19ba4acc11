//! `cargo xtask check-api`: tests the running shop with valid and invalid requests generated from
//! its OpenAPI description.
//!
//! Uses schemathesis from the Python Package Index, in a dedicated virtual environment under the
//! target directory.

use crate::command::{program, succeeds};
use crate::python::{environment, text};
use crate::shop::Shop;
use anyhow::Result;
use std::path::Path;

/// The directory with the schemathesis version and configuration.
const FOLDER: &str = "tests/api";

/// The shop's OpenAPI description.
const SHOP: &str = "components/shop/frontend/openapi.yaml";

/// Time per target, in seconds. The systematic cases take less, and random requests fill the rest.
const TIME: &str = "60";

/// Returns whether the shop and its hosts conform to their descriptions.
///
/// # Errors
/// Python 3 or the binary is missing, or schemathesis cannot be installed.
pub fn run(root: &Path) -> Result<bool> {
    let environment = environment(root, "check-api", &format!("{FOLDER}/requirements.txt"))?;
    let shop = Shop::start(root, "shop")?;
    let schemathesis = environment.join("bin/schemathesis");
    let is_as_described = |description: &str, config: &str, url: &str| {
        let config = root.join(FOLDER).join(config);
        let arguments = [
            "--config-file",
            text(&config)?,
            "run",
            description,
            "--url",
            url,
            "--checks",
            "all",
            "--max-time",
            TIME,
            "--continue-on-failure",
        ];
        // Schemathesis writes files to its working directory.
        succeeds(program(&environment, text(&schemathesis)?, &arguments))
    };
    let is_shop_right = is_as_described(text(&root.join(SHOP))?, "shop.toml", &shop.url())?;
    // The host assembles the admin API's description from its route table, so no file holds it.
    let admin = format!("http://{}", shop.admin());
    let is_admin_right = is_as_described(&format!("{admin}/openapi.json"), "admin.toml", &admin)?;
    Ok(is_shop_right && is_admin_right)
}
