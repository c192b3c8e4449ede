using System.Globalization;
using RecoverKV.Applications;

await (args switch
{
    ["member", var contact, var port, var management, var required] =>
        ClusterMember.RunAsync(contact, Number(port), management, Number(required)),
    ["locks", var contact] => Locks.RunAsync(contact),
    ["load", var addresses, .. var load] => ActorLoad.RunAsync(addresses, load),
    ["calls", var contacts, var addresses, .. var tls] => CallLoad.RunAsync(contacts, addresses, tls),
    ["site", var contact, var port] => Site.RunAsync(contact, Number(port)),
    ["starved", var hocon, .. var tls] => Starved.RunAsync(hocon, tls),
    ["clusters", var count] => Clusters.RunAsync(Number(count)),
    ["other-sqlite"] => Clusters.RunWithOtherSqliteAsync(),
    _ => throw new ArgumentException("unknown application"),
});

static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
