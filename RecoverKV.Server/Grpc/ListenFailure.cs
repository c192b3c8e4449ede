using Microsoft.AspNetCore.Connections;
using RecoverKV.Actors;

namespace RecoverKV.Server.Grpc;

/// <summary>The error of a Kestrel port that cannot start.</summary>
internal static class ListenFailure
{
    /// <summary>Describes the failure for the operator.</summary>
    /// <param name="failure">What Kestrel or the resolver threw.</param>
    /// <param name="name">What the port serves.</param>
    /// <param name="host">The host that it should listen on.</param>
    /// <param name="port">The port.</param>
    /// <param name="remedy">What follows "choose another" if the port is in use.</param>
    public static NodeFailedException Of(Exception failure, string name, string host, int port, string remedy)
    {
        var place = FormattableString.Invariant($"{host}:{port}");
        return new NodeFailedException(failure.InnerException is AddressInUseException
            ? $"{place} is in use: stop the process that listens on it, or choose another {remedy}"
            : $"{name} cannot listen on {place}: {FailureText.Cause(failure)}");
    }
}
