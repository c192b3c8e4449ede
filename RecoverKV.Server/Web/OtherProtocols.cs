using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Network;

namespace RecoverKV.Server.Web;

/// <summary>Looks at the first bytes of a connection without consuming them, and tells a client that is meant for
/// another port so. Kestrel serves all others.</summary>
internal static class OtherProtocols
{
    private const int FirstBytes = 64;

    // These clients send at once. A silent connection is left to Kestrel's timeouts.
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1), Limit = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(ConnectionContext connection, ConnectionDelegate next, WebPort port)
    {
        var input = connection.Transport.Input;
        var first = await PeekAsync(input);
        var isOtherHttp = port.WrongPortMessage is not null && port.Protocols switch
        {
            HttpProtocols.Http1 => WrongPort.IsHttp2(first),
            HttpProtocols.Http2 => WrongPort.IsHttp1(first),
            _ => false,
        };
        if (!isOtherHttp && !(port.NativeAddress is not null && WrongPort.IsNative(first)))
        {
            await next(connection);
            return;
        }

        using var limit = new CancellationTokenSource(Limit);
        await using var reading = input.AsStream(leaveOpen: true);
        await using var writing = connection.Transport.Output.AsStream(leaveOpen: true);
        await reading.ReadExactlyAsync(first, limit.Token);
        if (isOtherHttp) await WrongPort.TellHttpAsync(reading, writing, first, port.WrongPortMessage!, limit.Token);
        else await WrongPort.TellNativeAsync(writing, port.Name, port.NativeAddress!, limit.Token);
    }

    private static async Task<byte[]> PeekAsync(PipeReader input)
    {
        using var wait = new CancellationTokenSource(Wait);
        try
        {
            var buffer = (await input.ReadAsync(wait.Token)).Buffer;
            var first = buffer.Slice(0, Math.Min(buffer.Length, FirstBytes)).ToArray();
            input.AdvanceTo(buffer.Start);
            return first;
        }
        catch (OperationCanceledException) when (wait.IsCancellationRequested)
        {
            return [];
        }
    }
}
