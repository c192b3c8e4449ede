using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using RecoverKV.Server;
using RecoverKV.Specs.Network;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Fronts;

/// <summary>A node and its fronts share one set of certificates.</summary>
public sealed class RotationSpec
{
    [Fact]
    public async Task Every_port_presents_a_rotated_certificate()
    {
        using var certificates = new TestCertificates("a");
        using var folder = new TemporaryFolder();
        int[] ports = [Ports.Next(), Ports.Next(), Ports.Next(), Ports.Next(), Ports.Next()];
        await using var server = await RecoverKvServer.StartAsync(
            $$"""
            recoverkv {
              node = a, members = ["a@127.0.0.1:{{ports[0]}}"], data = "{{folder.Path.Replace('\\', '/')}}/a"
              {{certificates.Settings("a", "optional")}}
              etcd { enabled = on, tls = on, port = {{ports[1]}} }
              http { enabled = on, tls = on, port = {{ports[2]}} }
              grpc { enabled = on, tls = on, port = {{ports[3]}} }
              actors { enabled = on, tls = on, port = {{ports[4]}} }
            }
            """,
            NullLoggerFactory.Instance);
        var old = await ThumbprintAsync(ports[0]);
        File.Delete(certificates.Own.Certificate("a"));
        File.Delete(certificates.Own.Key("a"));
        certificates.Own.MakeNode("a", [], 30);

        var rotated = await Poll.UntilAsync(() => ThumbprintAsync(ports[0]), thumbprint => thumbprint != old);
        foreach (var port in ports) Assert.Equal((port, rotated), (port, await ThumbprintAsync(port)));
    }

    private static async Task<string> ThumbprintAsync(int port)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(connection.GetStream(), false, (_, shown, _, _) => shown is not null);
        await tls.AuthenticateAsClientAsync("localhost");
        return ((X509Certificate2)tls.RemoteCertificate!).Thumbprint;
    }
}
