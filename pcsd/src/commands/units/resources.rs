//! The resources that stand for a systemd unit.

use rhapsody_agents_run::units;
use rhapsody_cib::{Cib, Element, nvpair, ties};
use rhapsody_fencing::devices;

pub struct UnitResource<'a> {
    pub id: &'a str,
    pub primitive: Element,
    /// The full name.
    pub unit: String,
    /// It runs on one node at a time.
    pub is_single: bool,
    /// The cluster calls the init script of that name, while a boot starts the unit.
    pub is_script: bool,
}

/// Leaves out the primitives of bundles, which run in a container, and the names that no unit can have.
pub fn unit_resources(cib: &Cib) -> impl Iterator<Item = UnitResource<'_>> {
    ties::primitives(cib).filter_map(move |primitive| {
        let definition = devices::kind(cib, primitive);
        let class = cib.attr(definition, "class").filter(|it| ["systemd", "service", "lsb"].contains(it))?;
        let unit =
            Some(units::full_name(cib.attr(definition, "type")?)).filter(|unit| units::is_valid(unit))?;
        let outermost = ties::lineage(cib, primitive).last()?;
        let has_one_instance = nvpair::value(cib, outermost, "meta_attributes", "clone-max") == Some("1");
        (cib.name(outermost) != "bundle").then_some(UnitResource {
            primitive,
            id: cib.attr(primitive, "id")?,
            unit,
            is_single: matches!(cib.name(outermost), "primitive" | "group") || has_one_instance,
            is_script: class == "lsb",
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_of_a_unit_is_found() {
        let cib = Cib::parse(
            "<cib><configuration><resources>
             <template id='t' class='systemd' type='db@1'/><primitive id='a' template='t'/>
             <group id='g'><primitive id='b' class='service' type='web.socket'/></group>
             <clone id='c'><group id='h'><primitive id='d' class='lsb' type='dns'/></group></clone>
             <clone id='k'><meta_attributes><nvpair name='clone-max' value='1'/></meta_attributes>
             <primitive id='l' class='systemd' type='one'/></clone>
             <bundle id='e'><primitive id='f' class='systemd' type='inner'/></bundle>
             <primitive id='i' class='systemd' type='*'/><primitive id='j' class='ocf' type='nginx'/>
             </resources></configuration></cib>",
        )
        .unwrap();
        let found = Vec::from_iter(unit_resources(&cib).map(|it| format!("{} {}", it.unit, it.is_single)));
        assert_eq!(found, ["db@1.service true", "web.socket true", "dns.service false", "one.service true"]);
    }
}
