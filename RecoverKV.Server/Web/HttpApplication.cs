using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Server.Web;

/// <summary>Passes Kestrel's requests to a front, and reports the exceptions that the front lets escape. Kestrel
/// answers those with the status 500, or resets the stream.</summary>
internal sealed class HttpApplication(RequestDelegate serve, FrontErrors errors) : IHttpApplication<DefaultHttpContext>
{
    /// <summary>Serves a connection, and reports what escapes outside its requests.</summary>
    public async Task RunAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        try
        {
            await next(connection);
        }
        catch (Exception e) when (!IsInterruption(e))
        {
            errors.Report($"a connection to {connection.LocalEndPoint}", e);
        }
    }

    /// <inheritdoc/>
    public DefaultHttpContext CreateContext(IFeatureCollection contextFeatures) => new(contextFeatures);

    /// <inheritdoc/>
    public Task ProcessRequestAsync(DefaultHttpContext context) => serve(context);

    /// <inheritdoc/>
    public void DisposeContext(DefaultHttpContext context, Exception? exception)
    {
        if (exception is not null && !IsInterruption(exception))
            errors.Report($"{context.Request.Method} {context.Request.Path}", exception);
        // Kestrel uses the features again for another request.
        context.Uninitialize();
    }

    // The client has gone, is too slow or violates HTTP, or the server is stopping.
    private static bool IsInterruption(Exception exception) => exception is AggregateException all
        ? all.InnerExceptions.All(IsInterruption)
        : exception is OperationCanceledException or IOException;
}
