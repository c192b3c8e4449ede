using System.CommandLine;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using RecoverKV.Chaos.Load;

namespace RecoverKV.Chaos.S3;

/// <summary>What the proxy has seen. <see cref="S3Command"/> prints it when it is ready, and when it ends.</summary>
internal sealed record S3Traffic(int Requests, int LaterPages);

/// <summary><c>s3 ADDRESS CREDENTIALS [--certificate FILE]</c></summary>
internal static class S3Command
{
    public static Command Create()
    {
        var address = new Argument<string>("ADDRESS") { Description = "The proxy's IP address and port." };
        var credentials = new Argument<string>("CREDENTIALS") { Description = "The credentials file to write." };
        var tls = new Option<string?>("--certificate") { Description = "NAME.pem, beside NAME.key, for HTTPS." };
        var command = new Command(
            "s3", $"Serves the bucket \"{S3Server.Bucket}\" behind a faulty proxy, until standard input ends.")
        {
            address, credentials, tls,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var certificate = parsed.GetValue(tls) is { } file
                ? X509Certificate2.CreateFromPemFile(file, Path.ChangeExtension(file, ".key"))
                : null;
            using var server = new S3Server();
            await using var proxy =
                await FaultyProxy.StartAsync(server, IPEndPoint.Parse(parsed.GetRequiredValue(address)), certificate);
            proxy.Faults = FaultyProxy.Unreliable;
            await File.WriteAllTextAsync(parsed.GetRequiredValue(credentials), S3Server.Credentials, cancellation);
            ReportingProcess.Tell(new S3Traffic(proxy.Requests, proxy.LaterPages));
            await Task.Run(Console.In.ReadToEnd, cancellation).WaitAsync(cancellation);
            ReportingProcess.Tell(new S3Traffic(proxy.Requests, proxy.LaterPages));
        });
        return command;
    }
}
