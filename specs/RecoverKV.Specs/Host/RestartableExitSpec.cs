using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using RecoverKV.Host;

namespace RecoverKV.Specs.Host;

/// <summary>The systemd unit does not restart a node after exit code 2, so what may pass has another code.</summary>
public sealed class RestartableExitSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("not yet valid", ExitCode.NotDone, "is not valid before")]
    [InlineData("expired", ExitCode.NotDone, "expired on")]
    [InlineData("not mounted", ExitCode.NotDone, "recoverkv.tls.authority")]
    [InlineData("half written", ExitCode.NotDone, "recoverkv.tls.certificate")]
    [InlineData("half rotated", ExitCode.NotDone, "recoverkv.tls.key")]
    [InlineData("of another node", ExitCode.Usage, "recoverkv.tls.certificate")]
    public async Task A_certificate_that_may_become_usable_is_no_usage_error(string state, int code, string cause)
    {
        Assert.Equal(0, (await CommandRun.OfAsync(["certs", _folder.Path, "--node", "a", "--node", "b"])).Code);
        switch (state)
        {
            case "not yet valid": Reissue(DateTimeOffset.UtcNow.AddMinutes(10)); break;
            case "expired": Reissue(DateTimeOffset.UtcNow.AddDays(-1)); break;
            case "not mounted": File.Delete(_folder.File("authority.pem")); break;
            case "half written": await File.WriteAllTextAsync(_folder.File("a.pem"), ""); break;
            case "half rotated": Copy("b.key", "a.key"); break;
            default:
                Copy("b.key", "a.key");
                Copy("b.pem", "a.pem");
                break;
        }

        var run = await CommandRun.OfAsync(["node", "--config", "-"], $$"""
            recoverkv {
              node = a, members = ["a@127.0.0.1:{{Ports.Next()}}"], data = {{Quoted("data")}}
              tls { mode = on, certificate = {{Quoted("a.pem")}}, key = {{Quoted("a.key")}} }
              tls.authority = {{Quoted("authority.pem")}}
            }
            """);

        Assert.Equal(code, run.Code);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    private string Quoted(string file) => JsonSerializer.Serialize(_folder.File(file));

    private void Copy(string from, string to) => File.Copy(_folder.File(from), _folder.File(to), overwrite: true);

    private void Reissue(DateTimeOffset from)
    {
        using var authority =
            X509Certificate2.CreateFromPemFile(_folder.File("authority.pem"), _folder.File("authority.key"));
        using var old = X509CertificateLoader.LoadCertificateFromFile(_folder.File("a.pem"));
        var request = new CertificateRequest(old.SubjectName, old.PublicKey, HashAlgorithmName.SHA256);
        foreach (var extension in old.Extensions) request.CertificateExtensions.Add(extension);
        using var key = authority.GetECDsaPrivateKey()!;
        using var made = request.Create(
            authority.SubjectName, X509SignatureGenerator.CreateForECDsa(key), from, from.AddHours(1), [1]);
        File.WriteAllText(_folder.File("a.pem"), made.ExportCertificatePem());
    }
}
