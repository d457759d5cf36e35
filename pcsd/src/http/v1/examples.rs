//! The examples of the OpenAPI document, from `examples.txt`.

use serde_json::{Map, Value, json};

const TEXT: &str = include_str!("examples.txt");

/// Each example's routes, title and JSON.
fn all() -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
    TEXT.split("\n\n").skip(1).map(|example| {
        let (routes, rest) = example.split_once(": ").expect("an example names its routes");
        let (title, body) = rest.split_once('\n').expect("an example has a body");
        (routes, title, body)
    })
}

/// OpenAPI's `examples` for the route of this name: its request bodies, or for a GET its responses.
pub fn of(route: &str) -> Map<String, Value> {
    let own = all().filter(|(routes, ..)| routes.split(' ').any(|name| name == route));
    own.map(|(_, title, body)| {
        let value: Value = serde_json::from_str(body).expect("an example is JSON");
        (title.to_lowercase().replace(' ', "-"), json!({"summary": title, "value": value}))
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use super::super::{schema, table::ROUTES, validation};
    use super::*;

    #[test]
    fn each_example_fits_the_schema_of_its_route() {
        let generator = &mut schema::generator();
        for name in all().flat_map(|(routes, ..)| routes.split(' ')) {
            let route = ROUTES.iter().find(|route| route.name == name).expect(name);
            let schema = route.request_schema(generator).unwrap_or_else(|| route.response_schema(generator));
            for example in of(name).values() {
                let errors = validation::check(&example["value"], &schema, generator.definitions());
                assert!(errors.is_empty(), "{name}: {}", json!(errors));
            }
        }
    }

    #[test]
    fn each_plain_route_with_a_body_has_an_example() {
        let generator = &mut schema::generator();
        let missing: Vec<&String> = ROUTES
            .iter()
            // A pasted example of a whole configuration would delete the reader's own.
            .filter(|route| !route.path.starts_with("/v1/commands/") && route.path != "/v1/config")
            .filter(|route| route.request_schema(generator).is_some() && of(&route.name).is_empty())
            .map(|route| &route.name)
            .collect();
        assert!(missing.is_empty(), "add {missing:?} to pcsd/src/http/v1/examples.txt");
    }
}
