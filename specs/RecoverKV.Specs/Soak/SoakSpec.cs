using System.Globalization;
using RecoverKV.Chaos.S3;
using RecoverKV.Specs.Archive;
using RecoverKV.Specs.Etcd;
using Xunit.Abstractions;
using static System.TimeSpan;

namespace RecoverKV.Specs.Soak;

/// <summary>An hour of steady load, or RECOVERKV_SOAK_MINUTES, while one of three nodes restarts every three minutes.
/// The other two must stay <see cref="Level"/>.</summary>
/// <remarks>
/// The rates make everything that is bounded by bytes reach its bound in the first quarter of an hour. The journal is
/// the slowest: it has its full size at the first checkpoint that follows a truncation.
/// <list type="bullet">
/// <item>The default space needs twice <c>checkpoint.bytes</c>, or 512 MiB. At 800 KiB/s that takes 11 minutes.</item>
/// <item>A space with a quota of 16 MiB keeps 16 MiB of log, and takes a checkpoint every 8 MiB, so it needs 32 MiB. At
/// 64 KiB/s that takes 9 minutes.</item>
/// </list>
/// </remarks>
[Trait(Tier.Name, Tier.Full)]
[Collection(nameof(ProcessWide))]
public sealed class SoakSpec(S3Server s3, ITestOutputHelper output) : IClassFixture<S3Server>
{
    private const string Default = SoakCluster.DefaultSpace, Kubernetes = "kubernetes", Apps = "apps";

    private readonly TimeSpan _duration = FromMinutes(double.Parse(
        Environment.GetEnvironmentVariable("RECOVERKV_SOAK_MINUTES") ?? "60", CultureInfo.InvariantCulture));

    [ProgramFact("kube-apiserver", KubernetesSpec.Remedy)]
    public async Task The_nodes_that_stay_up_are_level_after_the_first_quarter()
    {
        using var archive = new TestArchive($"http://127.0.0.1:{await s3.Port}");
        await using var cluster = new SoakCluster(archive, output);
        await cluster.StartAsync();
        await cluster.CreateSpaceAsync(Kubernetes, Ports.Next(10));
        await cluster.CreateSpaceAsync(Apps, Ports.Next(10));
        using var kube = new KubernetesLoad(cluster, Kubernetes, archive.Folder.Path);
        await kube.StartAsync();
        await using var large = await Ledger.OpenAsync(cluster, Default, valueBytes: 80 << 10);
        await using var small = await Ledger.OpenAsync(cluster, Apps, valueBytes: 16 << 10);
        var admin = new Operator(cluster, [Default, Kubernetes, Apps]);
        using var sampler = new Sampler(cluster);

        var schedule = new Schedule(_duration, output);
        try
        {
            await Task.WhenAll(
            [
                schedule.RepeatAsync("samples", FromSeconds(2), _ => sampler.SampleAsync(schedule.Elapsed)),
                schedule.RepeatAsync("operator", Operator.Interval, admin.WorkAsync),
                schedule.RepeatAsync("ConfigMaps", FromMilliseconds(250), kube.ChangeMapAsync),
                schedule.RepeatAsync("Leases", FromSeconds(1), kube.RenewLeaseAsync),
                schedule.RepeatAsync("Events", FromSeconds(1), kube.RecordEventAsync),
                schedule.RepeatAsync($"ledger of {Default}", FromMilliseconds(100), large.WriteAsync),
                schedule.RepeatAsync($"ledger of {Apps}", FromMilliseconds(250), small.WriteAsync),
                .. VisitorsOf(Default), .. VisitorsOf(Apps),
            ]);
        }
        finally
        {
            output.WriteLine(Sampler.Heading);
            foreach (var row in sampler.Rows(_duration)) output.WriteLine(row.Text + (row.IsLevel ? "" : " NOT LEVEL"));
        }

        await large.VerifyAsync();
        await small.VerifyAsync();
        await admin.AwaitArchiveAsync();
        output.WriteLine(await archive.OutputAsync("archive", "verify", archive.Url, "--all-spaces"));
        cluster.AssertNoFaults();
        var grown = sampler.Rows(_duration).Where(row => !row.IsLevel).Select(row => row.Text).ToList();
        Assert.True(grown.Count == 0, string.Join('\n', ["These figures are not level:", Sampler.Heading, .. grown]));

        Task[] VisitorsOf(string space)
        {
            var visitors = new Visitors(cluster, space);
            return
            [
                schedule.RepeatAsync($"native visitors of {space}", FromSeconds(2), visitors.NativeAsync),
                schedule.RepeatAsync($"etcd visitors of {space}", FromSeconds(2), visitors.EtcdAsync),
            ];
        }
    }
}
