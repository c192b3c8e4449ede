using RecoverKV.Actors.Collection;
using RecoverKV.Client.Contracts;
using RecoverKV.Server;

namespace RecoverKV.Host;

/// <summary>For the memory check: holds the node's memory account against its live heap. Whenever the file that the
/// variable names exists, it appends both to that file's name plus <c>.log</c>, and deletes the file. A file with
/// that name plus <c>.exhaust</c> makes it fill the heap, which clients should be unable to do.</summary>
internal static class HeapProbe
{
    public const string Variable = "RECOVERKV_HEAP_PROBE";

    public static void Start(RecoverKvServer server)
    {
        if (Environment.GetEnvironmentVariable(Variable) is [_, ..] path) _ = RunAsync(path, server);
    }

    private static async Task RunAsync(string path, RecoverKvServer server)
    {
        for (; ; await Task.Delay(200))
        {
            for (List<byte[]> ballast = []; File.Exists($"{path}.exhaust");) ballast.Add(new byte[1 << 20]);
            if (!File.Exists(path)) continue;
            // The replicas keep working, and report with a delay.
            var before = server.Spaces.Host.Memory.Figures;
            var live = GC.GetTotalMemory(forceFullCollection: true);
            MemoryFigures[] around = [before, server.Spaces.Host.Memory.Figures];
            var account = around.MaxBy(figures => figures.Used)!;
            var parts = string.Join(' ', account.Parts.Select(part => $"{part.Name}={part.Bytes}"));
            var limit = GarbageCollector.HeapLimit;
            await File.AppendAllTextAsync($"{path}.log", $"live={live} account={account.Used} limit={limit} {parts}\n");
            File.Delete(path);
        }
    }
}
