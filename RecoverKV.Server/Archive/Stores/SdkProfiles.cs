using Amazon;
using Amazon.Runtime.CredentialManagement;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Stores;

/// <summary>The SDK reads AWS's shared files in static initializers, even if it is given credentials. It would drain a
/// pipe, and after one syntax error it would fail until the process ends.</summary>
internal static class SdkProfiles
{
    /// <summary>Whether nothing else in the process uses the SDK, so that its global settings may be changed.</summary>
    public static bool IsOnlyUser { get; set; }

    /// <summary>Call it before any other use of the SDK.</summary>
    /// <exception cref="ArchiveException">The SDK could not initialize now.</exception>
    public static void Prepare()
    {
        // No such file exists, but the SDK still finds the file `config` beside it.
        if (IsOnlyUser) AWSConfigs.AWSProfilesLocation = $"{SharedCredentialsFile.DefaultFilePath}.not-for-the-sdk";
        try
        {
            _ = new SharedCredentialsFile();
        }
        catch (Exception e) when (e is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            // The SDK's message for a syntax error quotes the line, which may have a secret.
            throw new ArchiveException(
                $"the AWS SDK cannot read {(IsOnlyUser ? "" : $"{SharedCredentialsFile.DefaultFilePath} or ")}its config "
                + $"file ($AWS_CONFIG_FILE, or `config` beside {SharedCredentialsFile.DefaultFilePath}): "
                + (e is InvalidDataException ? "a line is not a heading, a setting or a comment" : e.Message));
        }
    }
}
