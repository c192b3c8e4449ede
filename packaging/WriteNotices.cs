#nullable enable
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;

/// <summary>The task of Notices.targets. It writes each license once, below the components that it covers, and lists
/// the same components in a CycloneDX bill of materials.</summary>
public sealed class WriteNotices : Microsoft.Build.Utilities.Task
{
    // These packages have only a link to their license.
    private static readonly Dictionary<string, string> Undeclared =
        new() { ["HdrHistogram"] = "CC0-1.0", ["Hyperion"] = "Apache-2.0" };

    private readonly List<(string Component, string File)> _notices = [];
    private readonly SortedSet<string> _components = new(StringComparer.Ordinal);

    public ITaskItem[] Assets { get; set; } = [];
    public ITaskItem[] RuntimePacks { get; set; } = [];
    public string Sdk { get; set; } = "";
    public string Licenses { get; set; } = "";
    public string Destination { get; set; } = "";
    public string BillOfMaterials { get; set; } = "";
    public string Version { get; set; } = "";

    public override bool Execute()
    {
        _notices.Add((".NET, Copyright (c) .NET Foundation and Contributors", Path.Combine(Licenses, "MIT.txt")));
        foreach (var package in Assets.Select(PackageOf).Distinct()) AddPackage(package);
        foreach (var pack in RuntimePacks)
        {
            var version = pack.GetMetadata("NuGetPackageVersion");
            AddComponent("framework", pack.GetMetadata("NuGetPackageId"), version, "MIT");
            // A distribution's SDK may bring its own packs, and keep their notices at its top.
            var files = NoticesIn(pack.GetMetadata("PackageDirectory"));
            _notices.AddRange((files.Any() ? files : NoticesIn(Sdk)).Select(file => (pack.ItemSpec, file)));
        }

        var sections = _notices.OrderBy(one => one.Component, StringComparer.Ordinal)
            .GroupBy(one => File.ReadAllText(one.File).Replace("\r", "").TrimEnd(), one => one.Component)
            .Select(text => $"\n{new string('=', 80)}\n{string.Join("\n", text.Distinct())}\n\n{text.Key}\n");
        File.WriteAllText(Destination, "RecoverKV includes this third-party software.\n" + string.Concat(sections));
        // Without a serial number and a timestamp, two builds write the same bytes.
        File.WriteAllText(BillOfMaterials, $$"""
            {
              "bomFormat": "CycloneDX",
              "specVersion": "1.6",
              "version": 1,
              "metadata": { "component": { "type": "application", "name": "recoverkv", "version": "{{Version}}" } },
              "components": [
                {{string.Join(",\n    ", _components)}}
              ]
            }

            """.Replace("\r", ""));
        return !Log.HasLoggedErrors;
    }

    // NuGet's ids and versions, and SPDX expressions, have no characters that JSON escapes.
    private void AddComponent(string type, string id, string version, string? license)
    {
        var json = $"\"type\": \"{type}\", \"name\": \"{id}\", \"version\": \"{version}\", "
            + $"\"purl\": \"pkg:nuget/{id}@{version}\"";
        if (license is not null) json += $", \"licenses\": [{{ \"expression\": \"{license}\" }}]";
        // Scanners know the advisories of SQLite and of .NET by these names, and not by those of their packages.
        var product = id == "SQLite" ? "sqlite:sqlite"
            : id.StartsWith("Microsoft.NETCore.App.") ? "microsoft:.net"
            : id.StartsWith("Microsoft.AspNetCore.App.") ? "microsoft:asp.net_core"
            : null;
        if (product is not null) json += $", \"cpe\": \"cpe:2.3:a:{product}:{version}:*:*:*:*:*:*:*\"";
        _components.Add($"{{ {json} }}");
    }

    private void AddPackage(string directory)
    {
        var manifest = XDocument.Load(Directory.GetFiles(directory, "*.nuspec").Single());
        string? Field(string name) => manifest.Descendants().FirstOrDefault(e => e.Name.LocalName == name)?.Value;
        var id = Field("id")!;
        var component = $"{id} {Field("version")}, by {Field("authors")}\n  {Field("copyright")}".TrimEnd();
        var license = Field("license") ?? (Undeclared.TryGetValue(id, out var known) ? known : "undeclared");
        string[] places = [Path.Combine(directory, license), Path.Combine(Licenses, license + ".txt")];
        AddComponent("library", id, Field("version")!, File.Exists(places[1]) ? license : null);
        if (places.FirstOrDefault(File.Exists) is { } text)
            _notices.AddRange(NoticesIn(directory).Prepend(text).Select(file => (component, file)));
        else
            Log.LogError($"The license of the package {id} ({license}) has no text in {Licenses}");
    }

    private static string PackageOf(ITaskItem asset)
    {
        var directory = Path.GetDirectoryName(asset.ItemSpec);
        while (Directory.GetFiles(directory, "*.nuspec").Length == 0) directory = Path.GetDirectoryName(directory);
        return directory;
    }

    private static IEnumerable<string> NoticesIn(string directory) => Directory.GetFiles(directory)
        .Where(file => Regex.IsMatch(Path.GetFileName(file), "(?i)^(licen[cs]e|notice|third.?party)"))
        .OrderBy(file => file, StringComparer.Ordinal);
}
