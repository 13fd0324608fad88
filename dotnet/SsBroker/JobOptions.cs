namespace SsBroker;

/// <summary>The settings of a job endpoint. They are read once, from the configuration section <c>SsBroker</c>.</summary>
public sealed class JobOptions
{
    /// <summary>The <c>secret</c> with which the activator signs its requests: <c>whsec_</c> and base64. Required.</summary>
    public string? Secret { get; set; }

    /// <summary>A second secret that is accepted too, during a rotation.</summary>
    public string? SecondSecret { get; set; }

    /// <summary>The queue of the jobs, such as <c>dbo.mail_queue</c>. Only <see cref="JobContext.TryRecordAsync"/> needs it.</summary>
    public string? Queue { get; set; }

    /// <summary>The size of the largest job in bytes. A larger one becomes a dead letter. The default is 1 MiB.</summary>
    public int MaxBodySize { get; set; } = 1 << 20;
}
