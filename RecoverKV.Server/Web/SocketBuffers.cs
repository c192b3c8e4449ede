using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RecoverKV.Client.Network;

namespace RecoverKV.Server.Web;

/// <summary>Counts the buffers of a port's sockets in the node's memory. Kestrel's own pool would keep every block that
/// it ever needed, and it takes another only through the services of a host builder.</summary>
internal sealed class SocketBuffers(ByteBudget memory) : IMemoryPoolFactory<byte>, IWebHostBuilder
{
    private readonly ServiceCollection _services = new();

    /// <summary>The default options, with these buffers unless the port has no account.</summary>
    public static SocketTransportOptions OptionsFor(ByteBudget? memory)
    {
        if (memory is null) return new();
        var buffers = new SocketBuffers(memory);
        buffers.UseSockets();
        using var services = buffers._services.AddSingleton<IMemoryPoolFactory<byte>>(buffers).BuildServiceProvider();
        return services.GetRequiredService<IOptions<SocketTransportOptions>>().Value;
    }

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => new ConnectionBuffers(memory, abort: null);

    public IWebHostBuilder ConfigureServices(Action<IServiceCollection> configureServices)
    {
        configureServices(_services);
        return this;
    }

    public IWebHostBuilder ConfigureServices(Action<WebHostBuilderContext, IServiceCollection> configureServices) =>
        ConfigureServices(services => configureServices(new(), services));

    public IWebHostBuilder ConfigureAppConfiguration(
        Action<WebHostBuilderContext, IConfigurationBuilder> configureDelegate) => this;

    public string? GetSetting(string key) => null;

    public IWebHostBuilder UseSetting(string key, string? value) => this;

    [Obsolete("It builds no host.")]
    public IWebHost Build() => throw new NotSupportedException();
}
