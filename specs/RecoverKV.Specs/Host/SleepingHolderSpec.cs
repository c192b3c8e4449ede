using RecoverKV.Chaos;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;

namespace RecoverKV.Specs.Host;

/// <summary>The machine of a holder sleeps for two hours, and its lease has one. The cluster does not expire the lease,
/// and no timer of its length ends within the spec, so only the holder's clock can tell.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class SleepingHolderSpec : IAsyncLifetime, IDisposable
{
    // As in a real sleep, the boot-time clock advances, and the monotonic clock and the timers do not.
    private const string Clock = """
        #define _GNU_SOURCE
        #include <dlfcn.h>
        #include <string.h>
        #include <sys/syscall.h>
        #include <time.h>
        #include <unistd.h>

        int clock_gettime(clockid_t clock, struct timespec *time) {
            int result = syscall(SYS_clock_gettime, clock, time);
            if (clock == CLOCK_BOOTTIME && access("slept", F_OK) == 0) time->tv_sec += 2 * 3600;
            return result;
        }

        // .NET looks the function up in libc itself, where LD_PRELOAD has no effect.
        void *dlsym(void *library, const char *name) {
            void *(*real)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
            return strcmp(name, "clock_gettime") == 0 ? (void *)clock_gettime : real(library, name);
        }
        """;

    private const string Stubborn = "trap 'echo asked' TERM; echo ready; while :; do sleep 1; done";

    private readonly FakeCluster _cluster = new();
    private readonly TemporaryFolder _folder = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _folder.Dispose();

    [ProgramFact("cc", "apt-get install gcc")]
    public async Task A_lock_is_lost_and_its_program_is_killed_without_a_grace_period()
    {
        await using var holder = await StartAsync("lock", "l", "--ttl", "3600", "--", "sh", "-c", Stubborn);
        Assert.Equal("ready", await holder.LineAsync());

        await SleepAsync();

        Assert.Contains("was lost, so the program was stopped", await holder.ErrorAsync());
    }

    [ProgramFact("cc", "apt-get install gcc")]
    public async Task A_sleep_ends_the_grace_period_of_a_deposed_leader()
    {
        await using var holder = await StartAsync("elect", "e", "v", "--ttl", "3600", "--", "sh", "-c", Stubborn);
        Assert.Equal("ready", await holder.LineAsync());
        await using var client = await RecoverKvClient.ConnectAsync(_cluster.ContactPoints);
        await client.DeleteAsync(KeyRange.Prefix("e"));
        Assert.Equal("asked", await holder.LineAsync());

        await SleepAsync();

        Assert.Contains("was lost, so the program was stopped", await holder.ErrorAsync());
    }

    [ProgramFact("cc", "apt-get install gcc")]
    public async Task Keep_alive_asks_for_its_lease_when_it_wakes()
    {
        await using var client = await RecoverKvClient.ConnectAsync(_cluster.ContactPoints);
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromHours(1));
        await using var holder = await StartAsync("lease", "keep-alive", $"{lease.Id}");
        await Poll.UntilAsync(() => _cluster.Log.Any(entry => entry.Message is LeaseRequest));
        await client.RevokeLeaseAsync(lease.Id);

        await SleepAsync();

        Assert.Contains($"absent: lease {lease.Id}", await holder.ErrorAsync());
    }

    private Task SleepAsync() => File.WriteAllTextAsync(_folder.File("slept"), "");

    private async Task<StartedProgram> StartAsync(params string[] arguments)
    {
        var (source, library) = (_folder.File("clock.c"), _folder.File("clock.so"));
        await File.WriteAllTextAsync(source, Clock);
        await Commands.RunAsync("cc", "-shared", "-fPIC", "-o", library, source);
        return new(
            _folder.Path, [.. arguments[..2], "--contact", _cluster.ContactPoints[0], .. arguments[2..]],
            $"LD_PRELOAD={library}");
    }
}
