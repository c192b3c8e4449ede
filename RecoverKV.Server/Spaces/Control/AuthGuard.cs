using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Refuses to enable authentication in the default space while another space has none, whichever API asks.
/// Nobody reads the refusal of <c>auth.initial-root</c>, so its administrator gets those spaces too. Thread-safe.
/// </summary>
internal sealed class AuthGuard(KeySpaces spaces, PoolController controller)
{
    private const int MaxNamed = 10;

    private static readonly TimeSpan SecuringTime = TimeSpan.FromSeconds(10);

    private SpaceHost Host => spaces.Host;

    /// <summary>Why the change must not go on; otherwise null.</summary>
    public async Task<string?> CheckAsync(Principal principal)
    {
        await Host.Loaded.WaitAsync(controller.Stopping);
        if (Host.Catalogue.Current.Spaces.IsEmpty) return null;
        var survey = await controller.EditAsync(_ => []);
        var open = survey.Catalogue.Spaces.Values.Where(space => !survey.BestReportOf(space).IsAuthEnabled).ToList();
        if (principal == Principal.Node && Host.Settings.Auth.InitialRoot is { Length: > 0 } administrator)
        {
            foreach (var space in open.Where(space => Serves(survey, space))) await SecureAsync(space, administrator);
            open.RemoveAll(space => Serves(survey, space));
        }

        if (open is []) return null;
        var names = open.Take(MaxNamed).Select(space => space.Name + (Serves(survey, space) ? "" : " (unavailable)"));
        return $"these key spaces may stay open to every client: {string.Join(", ", names)}"
            + (open.Count > MaxNamed ? $", and {open.Count - MaxNamed} more" : "")
            + ". First run `recoverkv user add root --space NAME` and `recoverkv auth enable --space NAME` for each, "
            + "or leave them open with `recoverkv auth enable --leave-spaces-open`";
    }

    private static bool Serves(PoolSurvey survey, SpaceRecord space) =>
        space.Phase == SpacePhase.Open && survey.LeaderOf(space) is not null;

    private async Task SecureAsync(SpaceRecord space, string administrator)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(controller.Stopping);
        limit.CancelAfter(SecuringTime);
        await using var source = Host.Default.ClientOf(
            Principal.Node, new() { Space = space.Name }, followsNewCluster: false, () => spaces.Locate(space.Name));
        await SpaceUsers.EnableAsync(await source.Current.WaitAsync(limit.Token), administrator, null, limit.Token);
    }
}
