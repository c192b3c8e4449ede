using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RecoverKV.Chaos.Load;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;

namespace RecoverKV.Chaos.Recipes;

/// <summary>An application that uses the three recipes, with no retry of its own, and reports its view.</summary>
internal static class RecipesProcess
{
    public const string Prefix = "app/", Instances = "app/instances/", Token = "app/token", Leader = "app/leader";

    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(4);

    private static readonly string s_id = $"{Environment.ProcessId}";

    public static async Task<int> RunAsync(string[] contacts)
    {
        using var host = await new HostBuilder().ConfigureServices(services => services
            .AddRecoverKv(string.Join(',', contacts))
            .AddRecoverKvView(Prefix, item => long.Parse(item.Text, CultureInfo.InvariantCulture))
            .AddRecoverKvLeader<Job>("election", new() { TimeToLive = TimeToLive })
            .AddRecoverKvRegistration(Instances + s_id, _ => s_id, new RegistrationOptions { TimeToLive = TimeToLive }))
            .StartAsync();
        var view = host.Services.GetRequiredService<LiveView<long>>();
        await await Task.WhenAny(Task.Run(Console.In.ReadLine), ReportAsync(view));
        await host.StopAsync();
        return 0;
    }

    private static async Task ReportAsync(LiveView<long> view)
    {
        await foreach (var snapshot in view.WatchAsync())
        {
            var contents = RecipesCheck.Describe(snapshot.Items.Select(item => $"{Prefix}{item.Key}={item.Value}")
                .Concat(snapshot.Errors.Keys.Select(key => $"{key}={RecipesCheck.Unparsable}")));
            ReportingProcess.Tell(new ViewReport(Environment.ProcessId, snapshot.Revision, contents, view.IsCurrent));
        }
    }

    private sealed class Job(IRecoverKvClient client, LiveView<long> view) : ILeaderJob
    {
        private static int s_running;

        public async Task RunAsync(Leadership leadership, CancellationToken cancellationToken)
        {
            if (Interlocked.Increment(ref s_running) > 1) Fail("two jobs run at once");
            try
            {
                while (true)
                {
                    var revision = await WriteAsync(leadership, cancellationToken);
                    if ((await view.WaitAsync(revision, cancellationToken)).Revision < revision)
                        Fail($"the wait for revision {revision} ended early");
                    await Task.Delay(50, cancellationToken);
                }
            }
            finally
            {
                // Like a job that notices the loss late. Only the fence stops this write.
                await ((Task)WriteAsync(leadership, CancellationToken.None))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Interlocked.Decrement(ref s_running);
            }
        }

        // The recipe would catch an exception.
        private static void Fail(string reason)
        {
            Console.Error.WriteLine(reason);
            Environment.Exit(1);
        }

        private async Task<long> WriteAsync(Leadership leadership, CancellationToken cancellation)
        {
            var key = $"{Prefix}{Random.Shared.Next(10)}";
            var change = Random.Shared.Next(4) switch
            {
                0 => Operation.Delete(key),
                1 => Operation.Put(key, RecipesCheck.Unparsable),
                _ => Operation.Put(key, $"{Random.Shared.Next()}"),
            };
            var result = await client.Transaction().If(leadership.IsOwner)
                .Then(Operation.Put(Token, $"{leadership.Token}"), Operation.Put(Leader, s_id), change)
                .CommitAsync(cancellation);
            return result.Revision;
        }
    }
}
