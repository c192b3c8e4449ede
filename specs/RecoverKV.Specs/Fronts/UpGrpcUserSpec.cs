using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Host.Certificates;
using RecoverKV.Specs.Host;
using RecoverKV.Specs.Host.Original;

namespace RecoverKV.Specs.Fronts;

/// <summary>R16: the gRPC endpoint in the process of <c>up</c> has its user too.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class UpGrpcUserSpec
{
    [Theory]
    [InlineData]
    [InlineData("--tls", "--set", "recoverkv.grpc.tls=off")]
    public async Task A_client_that_was_opened_before_auth_enable_goes_on_as_the_user(params string[] options)
    {
        using var folder = new TemporaryFolder();
        await using var up = await RunningUp.StartAsync(
            folder.File("data"),
            port => ["--nodes", "1", "--grpc-port", $"{port}", "--set", "recoverkv.grpc.user=legacy", .. options]);
        var tls = options.Length == 0
            ? null
            : CertificateFolder.Open(folder.File("data/tls")).ClientOptions(CertificateFolder.Client);
        await using var admin = await RecoverKvClient.ConnectAsync(
            up.Contact.Split(',')[..1], new RecoverKvClientOptions { Tls = tls });
        using var client = new OriginalClient(up.GrpcPort);
        Assert.Equal(Answer.Ok(0), await client.InitAsync("localhost:50051"));

        await NodeWithUsers.AddUserAsync(admin, "legacy", KeyRange.Prefix("legacy/"));
        await NodeWithUsers.EnableAsync(admin);

        Assert.Equal(Answer.Ok(1, "v"), await client.SetAsync("legacy/k", "v"));
        Assert.Equal(Answer.Error(-2, StatusCode.PermissionDenied), await client.SetAsync("other", "v"));
        Assert.Equal(Answer.Ok(0), await client.FreeAsync());
    }
}
