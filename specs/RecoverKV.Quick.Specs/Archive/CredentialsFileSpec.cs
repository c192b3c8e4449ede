using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;

namespace RecoverKV.Specs.Archive;

public sealed class CredentialsFileSpec
{
    private const string Mine = "aws_access_key_id = id\naws_secret_access_key = a#b;c=:\n";
    private const string Theirs = "aws_access_key_id = other\naws_secret_access_key = hunter2\n";

    [Theory]
    [InlineData(Mine)]
    [InlineData($"[default]\nfor the backups\n{Mine}")]
    [InlineData($"[default]\n{Mine}[other] # note\n{Theirs}")]
    [InlineData($"[other]\n{Theirs}[ default ];note [1]\n{Mine}")]
    [InlineData($"[default]\n{Mine}[other\n{Theirs}")]
    [InlineData($"[default]\n{Mine}other]\n{Theirs}")]
    [InlineData($"[default]\n{Mine}s3 =\n  aws_access_key_id = nested\n")]
    [InlineData("[default]\r\n  AWS_ACCESS_KEY_ID: id\r\n  aws_secret_access_key:a#b;c=:\r\n")]
    [InlineData("[default]\naws_access_key_id = id # since May\naws_secret_access_key = \"a#b;c=:\" ; rotated")]
    public void Only_the_selected_profile_is_read(string text) => Assert.Equal(("id", "a#b;c=:", ""), Read(text));

    [Theory]
    [InlineData("AWS_PROFILE", "aws_session_token")]
    [InlineData("AWS_DEFAULT_PROFILE", "aws_security_token")]
    public void Both_names_of_the_variable_and_of_the_token_count(string variable, string token) =>
        Assert.Equal(("id", "a#b;c=:", "t"), Read($"[default]\n{Theirs}[backup]\n{Mine}{token} = t", variable));

    [Theory]
    [InlineData($"[other] # note\n{Theirs}", "it has [other], and AWS_PROFILE")]
    [InlineData($"[default\n{Theirs}", "line 1 is not")]
    [InlineData("Access key ID,Secret access key\nid,hunter2", "line 1 is not")]
    [InlineData("[default]\ncredential_process = echo hunter2", "credential_process is not supported")]
    public void A_refusal_names_the_cause_and_no_secret(string text, string cause)
    {
        var refusal = Assert.Throws<ArchiveException>(() => Read(text));

        Assert.Contains(cause, refusal.Message);
        Assert.DoesNotContain("hunter2", refusal.Message);
    }

    private static (string, string, string) Read(string text, string variable = "")
    {
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder.File("credentials"), text);
        var found = new S3Credentials(new S3Options(), name => name == variable ? "backup" : null)
            .FromFile(folder.File("credentials"));
        return (found.AccessKey, found.SecretKey, found.Token);
    }
}
