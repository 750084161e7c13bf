<?xml version="1.0"?>
<image xmlns="http://www.vips.ecs.soton.ac.uk//dzsave" date="2027-01-04T14:57:25.325380Z" version="8.14.1">
  <properties>
    <property>
      <name>width</name>
      <value type="gint">9</value>
    </property>
    <property>
      <name>height</name>
      <value type="gint">773</value>
    </property>
    <property>
      <name>bands</name>
      <value type="gint">3</value>
    </property>
    <property>
      <name>xoffset</name>
      <value type="gint">0</value>
    </property>
    <property>
      <name>yoffset</name>
      <value type="gint">0</value>
    </property>
    <property>
      <name>xres</name>
      <value type="gdouble">1</value>
    </property>
    <property>
      <name>yres</name>
      <value type="gdouble">1</value>
    </property>
    <property>
      <name>vips-loader</name>
      <value type="VipsRefString">ppmload</value>
    </property>
    <property>
      <name>ppm-max-value</name>
      <value type="gdouble">255</value>
    </property>
    <property>
      <name>vips-sequential</name>
      <value type="gint">1</value>
    </property>
  </properties>
</image>
