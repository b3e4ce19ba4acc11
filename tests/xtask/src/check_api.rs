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

/// The OpenAPI description and schemathesis config of each target: the shop and the admin
/// interface.
const SHOP: [&str; 2] = ["components/shop/frontend/openapi.yaml", "shop.toml"];
const ADMIN: [&str; 2] = ["host/crates/admin/src/openapi.json", "admin.toml"];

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
    let is_as_described = |[description, config]: [&str; 2], url: &str| {
        let (description, config) = (root.join(description), root.join(FOLDER).join(config));
        let arguments = [
            "--config-file",
            text(&config)?,
            "run",
            text(&description)?,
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
    let is_shop_right = is_as_described(SHOP, &shop.url())?;
    let is_admin_right = is_as_described(ADMIN, &format!("http://{}", shop.admin()))?;
    Ok(is_shop_right && is_admin_right)
}
