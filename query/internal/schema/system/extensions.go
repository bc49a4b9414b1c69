package system

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
)

const plpgsqlExtension = 13559

func extensionAddress(e *catalog.Extension) address {
	return address{"pg_extension", firstOID + e.Number*tableOIDs, 0}
}

// fillExtension adds the rows of pg_extension.
func fillExtension(w *pgCatalog, add func(row)) {
	if w.builtIn {
		add(row{"oid": plpgsqlExtension, "extname": extension.PLpgSQL.Name, "extowner": ownerOID, "extnamespace": namespaces[Catalog], "extversion": extension.PLpgSQL.Version})
	}
	for _, e := range w.extensions {
		add(row{
			"oid": extensionAddress(e).oid, "extname": e.Name, "extowner": e.Access.OwnerID(), "extnamespace": w.namespaces[e.Namespace],
			"extrelocatable": true, "extversion": extension.Find(e.Name).Version,
		})
	}
}

// fillExtensionDepend adds the rows of pg_depend for extensions and their members. pg_dump leaves the members out.
func fillExtensionDepend(w *pgCatalog, add func(row)) {
	if w.builtIn {
		plpgsql := address{"pg_extension", plpgsqlExtension, 0}
		add(dependency(address{"pg_language", languagePLpgSQL, 0}, plpgsql, dependsAsMember))
		for _, name := range []string{callHandler, inlineHandler, validator} {
			add(dependency(address{"pg_proc", w.procedures.internal[name], 0}, plpgsql, dependsAsMember))
		}
	}
	for _, e := range w.extensions {
		add(dependency(extensionAddress(e), address{"pg_namespace", w.namespaces[e.Namespace], 0}, dependsNormally))
		for _, c := range opclass.All() {
			if c.Extension == e.Name {
				add(dependency(address{"pg_opclass", w.classOID(c), 0}, extensionAddress(e), dependsAsMember))
			}
		}
	}
	for _, t := range w.types {
		if e := w.schema.Extensions[t.Extension()]; e != nil {
			add(dependency(address{"pg_type", t.OID(), 0}, extensionAddress(e), dependsAsMember))
		}
	}
	for _, f := range w.routines {
		if e := w.schema.Extensions[f.Extension]; e != nil {
			add(dependency(routineAddress(f), extensionAddress(e), dependsAsMember))
		}
	}
}

// fillAvailableExtensions adds the rows of pg_available_extensions.
func fillAvailableExtensions(w *pgCatalog, add func(row)) {
	for _, e := range extension.All {
		r := row{"name": e.Name, "default_version": e.Version, "comment": e.Comment}
		if w.isInstalled(e) {
			r["installed_version"] = e.Version
		}
		add(r)
	}
}

// fillExtensionFiles adds the rows of pg_available_extensions().
func fillExtensionFiles(_ *pgCatalog, add func(row)) {
	for _, e := range extension.All {
		add(row{"name": e.Name, "default_version": e.Version, "comment": e.Comment})
	}
}

// fillExtensionVersions adds the rows of pg_available_extension_versions.
func fillExtensionVersions(w *pgCatalog, add func(row)) {
	for _, e := range extension.All {
		add(row{"name": e.Name, "version": e.Version, "installed": w.isInstalled(e), "superuser": true, "trusted": true, "relocatable": e != extension.PLpgSQL, "comment": e.Comment})
	}
}

func (w *pgCatalog) isInstalled(e *extension.Extension) bool {
	return e == extension.PLpgSQL || w.schema.Extensions[e.Name] != nil
}
