using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Says where data of an erased store remains, or may remain. It has no clock or I/O.</summary>
/// <param name="survey">The pool after the erasure, or before it for a dry run.</param>
/// <param name="query">Names the store.</param>
internal sealed class RemainingCopies(PoolSurvey survey, PoolCommand.FindCopies query)
{
    private readonly string _name = CommandChecks.ValidName(query.Space);

    /// <summary>The nodes that respond, and have not finished erasing.</summary>
    public List<string> Unfinished =>
    [
        .. from node in survey.Nodes.Values
           where node.Report is { } report && survey.Catalogue.Erased.Exists(space => space.Name == _name
               && (report.Version < space.Version || report.Unerased?.Contains(space.Id) == true
                   || Array.Exists(report.Replicas, replica => replica.Space == space.Id)))
           select node.Name,
    ];

    /// <summary>The warning about the name's orphaned and kept stores; null if it has none.</summary>
    public string? OtherStores =>
        NamedStore.All(survey, _name).FindAll(store => !store.IsLive && !IsErased(store.Info.Id)) is [_, ..] others
            ? $"other data of {_name} is left: {NamedStore.List(others)}"
            : null;

    public IEnumerable<string> OnNodes()
    {
        var holders = query.Holders.OfType<string>().Where(node => !survey.Responds(node)).ToList();
        if (holders.Count > 0)
            yield return $"a copy of {_name} remains on {List(holders)}, which cannot be reached. A node erases its "
                + "copy when it returns to the pool; otherwise wipe its disk";
        // A replica that was rebuilt elsewhere stays on its dead node, and no record says so.
        var absent = survey.Catalogue.Nodes.Keys.Union(survey.Nodes.Keys).Except(holders)
            .Where(node => !survey.Responds(node)).ToList();
        if (absent.Count > 0)
            yield return $"not checked for copies of {_name}: {List(absent)} (down, or no longer in the pool)";
        if (Unfinished is [_, ..] late)
            yield return $"the erasure of {_name} has not finished on {List(late)}; see the log there";
        if (OtherStores is { } others) yield return others;
    }

    /// <param name="location">The controller's archive; null if it has none.</param>
    /// <param name="stores">The clusters that it has under the name; null if it cannot be listed.</param>
    public IEnumerable<string> InArchive(string? location, IEnumerable<Guid>? stores)
    {
        if (location is null)
        {
            var nodes = survey.Nodes.Values.Where(node => node.Report?.Default?.HasArchive == true).ToList();
            return nodes is [] ? []
                : [$"not checked for copies of {_name}: the archive of {List(nodes.Select(node => node.Name))}"];
        }

        if (stores is null)
            return [$"not checked for copies of {_name}: the archive {location}, which cannot be listed"];
        // A live store uploads its last writes before it is erased. Any other live one is its successor.
        if (NamedStore.All(survey, _name) is [{ IsLive: true, Info.Id: var live }, ..])
            stores = IsErased(live) ? stores.Union([live]) : stores.Except([live]);
        var url = ShellWord.Posix(location);
        return stores.Order().Select(id =>
            $"{(IsErased(id) ? "a copy of" : "another store named")} {_name} remains in the archive {location}; to "
            + $"remove it, run: recoverkv archive purge {url} --space {_name} --confirm {_name} --cluster {id}");
    }

    private static string List(IEnumerable<string> nodes) => string.Join(", ", nodes.Order(StringComparer.Ordinal));

    private bool IsErased(Guid store) => $"{store}" == query.Store;
}
