using Microsoft.Extensions.Hosting;

namespace RecoverKV.Server.Grpc;

/// <summary>Keeps ASP.NET from handling signals, which the program does itself.</summary>
internal sealed class NoLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
