//! Selects a webhook's proxy from the environment, by the rules of curl.

use super::Alert;
use std::net::IpAddr;
use ureq::Proxy;
use ureq::http::Uri;

/// The proxy for `url`. One that cannot be used is an error, because the message must not bypass it.
pub fn select(alert: &Alert, url: &Uri) -> Result<Option<Proxy>, String> {
    let first_set = |names: &[&'static str]| names.iter().find_map(|name| Some((*name, alert.option(name)?)));
    let host = url.host().unwrap_or_default();
    if first_set(&["no_proxy", "NO_PROXY"]).is_some_and(|(_, list)| is_exempt(host, list)) {
        return Ok(None);
    }
    let names: &[&str] = match url.scheme_str() {
        Some("https") => &["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"],
        // curl does not read HTTP_PROXY.
        _ => &["http_proxy", "all_proxy", "ALL_PROXY"],
    };
    let Some((name, address)) = first_set(names) else { return Ok(None) };
    // The address may have a password, so the error does not repeat it.
    parse(address).map(Some).ok_or_else(|| format!("{name} is not the address of an HTTP or HTTPS proxy"))
}

/// Parses `[SCHEME://][USER:PASSWORD@]HOST[:PORT]`.
fn parse(address: &str) -> Option<Proxy> {
    let (scheme, rest) = address.split_once("://").unwrap_or(("http", address));
    let default_port = match scheme.to_ascii_lowercase().as_str() {
        "http" => ":1080",
        "https" => ":443",
        _ => return None,
    };
    let url: Uri = format!("{scheme}://{rest}").parse().ok()?;
    let authority = url.authority()?.as_str();
    let port = if authority.ends_with(url.host()?) { default_port } else { url.port().map(|_| "")? };
    Proxy::new(&format!("{scheme}://{authority}{port}")).ok()
}

/// Whether the value of `no_proxy` covers the host. It is `*`, or a list of domains, addresses and networks.
fn is_exempt(host: &str, list: &str) -> bool {
    if list == "*" {
        return true;
    }
    let mut entries = list.split([',', ' ', '\t']).filter(|entry| !entry.is_empty());
    match host.trim_matches(['[', ']']).parse() {
        Ok(address) => entries.any(|entry| is_in_network(address, entry).unwrap_or(false)),
        Err(_) => entries.any(|entry| is_in_domain(host, entry)),
    }
}

fn is_in_domain(host: &str, domain: &str) -> bool {
    let dotted = |name: &str| format!(".{}", name.trim_matches('.').to_ascii_lowercase());
    dotted(host).ends_with(&dotted(domain))
}

/// `network` is `ADDRESS[/BITS]`. The result is `None` if it is not one of the address's family.
fn is_in_network(address: IpAddr, network: &str) -> Option<bool> {
    let (base, bits) = network.split_once('/').map_or((network, None), |(base, bits)| (base, Some(bits)));
    let (difference, length): (u128, u32) = match (address, base.parse().ok()?) {
        (IpAddr::V4(address), IpAddr::V4(base)) => ((address.to_bits() ^ base.to_bits()).into(), 32),
        (IpAddr::V6(address), IpAddr::V6(base)) => (address.to_bits() ^ base.to_bits(), 128),
        _ => return None,
    };
    // curl takes `/0` for the whole address.
    let bits = bits.map_or(Ok(0), str::parse::<u32>).ok()?;
    let host_bits = if bits == 0 { 0 } else { length.checked_sub(bits)? };
    Some(difference >> host_bits == 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(url: &str, variables: &[(&str, &str)]) -> Result<Option<String>, String> {
        let proxy = select(&Alert::from_pairs(variables), &url.parse().unwrap())?;
        Ok(proxy.map(|proxy| format!("{}:{}", proxy.host(), proxy.port())))
    }

    #[test]
    fn each_scheme_has_its_own_variables() {
        let proxy = |url, variables: &[(&str, &str)]| selected(url, variables).unwrap();
        assert_eq!(proxy("http://h/", &[("https_proxy", "a"), ("HTTP_PROXY", "b")]), None);
        assert_eq!(proxy("https://h/", &[("http_proxy", "a")]), None);
        let all = [("ALL_PROXY", "all"), ("HTTPS_PROXY", "upper:1"), ("https_proxy", "http://u:p@lower:2/")];
        assert_eq!(proxy("https://h/", &all).unwrap(), "lower:2");
        assert_eq!(proxy("https://h/", &all[..2]).unwrap(), "upper:1");
        assert_eq!(proxy("http://h/", &all).unwrap(), "all:1080");
        assert_eq!(proxy("http://h/", &[("http_proxy", "a"), ("NO_PROXY", "h")]), None);
    }

    #[test]
    fn a_proxy_that_cannot_be_used_is_an_error_without_its_password() {
        for address in ["socks5://u:secret@p:1", "http://u:secret@p:x", "a b", "http://"] {
            let error = selected("http://h/", &[("all_proxy", address)]).unwrap_err();
            assert_eq!(error, "all_proxy is not the address of an HTTP or HTTPS proxy");
        }
    }

    #[test]
    fn no_proxy_has_domains_and_networks() {
        for (host, list, expected) in [
            ("chat.example.com", "other, Example.com", true),
            ("example.com.", ".example.com", true),
            ("notexample.com", "example.com", false),
            ("chat.example.com", "*.example.com,.", false),
            ("anything", "*", true),
            ("anything", "a,*", false),
            ("10.1.2.3", "10.0.0.0/8", true),
            ("10.1.2.3", "10.1.2.4,10.0.0.0/16,2.3,10.1.2.3/33,::/1,0.0.0.0/0", false),
            ("[2001:db8::1]", "2001:db8::/32", true),
            ("[::1]", "::1", true),
        ] {
            assert_eq!(is_exempt(host, list), expected, "{host} in {list}");
        }
    }
}
