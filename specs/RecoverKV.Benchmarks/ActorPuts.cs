using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Client.Akka;

namespace RecoverKV.Benchmarks;

/// <summary>
/// <c>actor-puts SECONDS PATH...</c>: measures puts of 16-byte keys and 100-byte values through the remote actor API of
/// a running cluster. It keeps 256 asks in flight, spread over the given store actors, from a plain Akka.Remote client.
/// </summary>
internal sealed class ActorPuts
{
    public const string Name = "actor-puts";
    private const int InFlight = 256;
    private const int Keys = 100_000;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private long _puts;
    private volatile bool _isOver;

    public static async Task<int> RunAsync(string[] args)
    {
        if (args is not [var text, _, ..] || !int.TryParse(text, CultureInfo.InvariantCulture, out var seconds)
            || seconds < 1 || !args.Skip(1).All(path => ActorPath.TryParse(path, out _)))
        {
            Console.Error.WriteLine($"usage: {Name} SECONDS akka.tcp://recoverkv@HOST:PORT/user/store...");
            return 2;
        }

        var quiet = ConfigurationFactory.ParseString("akka { loglevel = WARNING, stdout-loglevel = WARNING }");
        using var system = ActorSystem.Create("bench", quiet.WithFallback(RecoverKvStore.RemoteConfig));
        try
        {
            var stores = await Task.WhenAll(
                args.Skip(1).Select(path => system.ActorSelection(path).ResolveOne(Timeout)));
            Console.WriteLine(await new ActorPuts().MeasureAsync(stores, TimeSpan.FromSeconds(seconds)));
            return 0;
        }
        catch (Exception e) when (e is AkkaException or InvalidOperationException)
        {
            Console.Error.WriteLine($"{Name} failed: {e.Message}");
            return 1;
        }
    }

    private async Task<string> MeasureAsync(IActorRef[] stores, TimeSpan duration)
    {
        var callers = Task.WhenAll(Enumerable.Range(0, InFlight).Select(i => PutAsync(stores[i % stores.Length])));
        await Task.WhenAny(callers, Task.Delay(WarmUp));
        var (before, cpuBefore, clock) =
            (Interlocked.Read(ref _puts), Environment.CpuUsage.TotalTime, Stopwatch.StartNew());
        await Task.WhenAny(callers, Task.Delay(duration));
        var (puts, cpu) = (Interlocked.Read(ref _puts) - before, Environment.CpuUsage.TotalTime - cpuBefore);
        var elapsed = clock.Elapsed.TotalSeconds;
        _isOver = true;
        await callers;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{puts / elapsed:N0} puts/s ({puts:N0} in {elapsed:F1} s, {InFlight} asks in flight, "
            + $"{cpu.TotalMicroseconds / puts:F1} us of client CPU time per put)");
    }

    private async Task PutAsync(IActorRef store)
    {
        byte[] key = [.. "actors/"u8, .. new byte[9]];
        var value = new byte[100];
        Random.Shared.NextBytes(value);
        while (!_isOver)
        {
            BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(12), Random.Shared.Next(Keys));
            if (await store.Ask(new Put(key, value), Timeout) is not Written and var reply)
                throw new InvalidOperationException($"A put was answered with {reply}");
            Interlocked.Increment(ref _puts);
        }
    }
}
